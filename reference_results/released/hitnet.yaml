# Adds Google's HITNet to config/released.yaml, as two ONNX files in float32 and in int8.
# The files are not downloaded. reference_results/README.md says which ones were measured, and how the second is made.

networks:
  hitnet:
    architecture: data/hitnet.onnx
    weights: {fixed: {untrained: true}}  # the weights are in the file
  hitnet_int8:
    architecture: data/hitnet_int8.onnx
    weights: {fixed: {untrained: true}}

sups:
  sources:
    hitnet_int8: {seeds: [0]}
