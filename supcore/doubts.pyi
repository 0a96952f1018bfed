# An earlier path, see supcore/earlier/_stubs.py.
from supcore.checking.doubts import *
