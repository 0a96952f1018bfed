"""Auto-detect the input format that an ONNX file or a user's module expects, and the meaning of its output.

``inputs`` defines the interface that a network must provide, and ``conventions`` the possible input and output formats.
``probing`` detects them on pairs with known disparity, and ``findings`` formats the result for the user.
"""
