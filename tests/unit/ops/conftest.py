import pytest

from supcore.ops.convolution_kernels import convolution_backend


@pytest.fixture(params=["avx2", "avx512"])
def instructions(request):
    best = convolution_backend()
    if best == "torch":
        pytest.skip("no C++ compiler")
    return min(request.param, best)  # a processor with AVX-512 has AVX2, too
