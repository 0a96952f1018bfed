// Deformable convolution on an NVIDIA GPU: launches the passes of device_passes.h on the current stream.
#include <c10/cuda/CUDAException.h>
#include <c10/cuda/CUDAStream.h>
#include <torch/library.h>

#include "device_passes.h"
#include "made_for.h"

namespace supcore {
namespace {

constexpr int kThreads = 256;

template <typename Function>
__global__ void __launch_bounds__(kThreads) call(int count, Function function) {
  const int64_t index = static_cast<int64_t>(blockIdx.x) * kThreads + threadIdx.x;
  if (index < count) function(static_cast<int>(index));
}

template <typename Function>
__global__ void __launch_bounds__(kThreads) call_and_sum_lanes(int count, Function function) {
  constexpr unsigned kWholeWarp = 0xffffffff;
  const int64_t index = static_cast<int64_t>(blockIdx.x) * kThreads + threadIdx.x;
  SampleGradient<typename Function::real> sum{};
  // Threads beyond the count must not return: a shuffle waits for the whole warp.
  if (index < count) sum = function(static_cast<int>(index));
  for (int distance = 1; distance < kLanes; distance *= 2) {
    sum.y += __shfl_xor_sync(kWholeWarp, sum.y, distance);
    sum.x += __shfl_xor_sync(kWholeWarp, sum.x, distance);
    sum.mask += __shfl_xor_sync(kWholeWarp, sum.mask, distance);
  }
  if (index < count && index % kLanes == 0) function.store(static_cast<int>(index), sum);
}

struct CudaLaunch {
  static unsigned blocks(int count) { return (static_cast<unsigned>(count) + kThreads - 1) / kThreads; }

  template <typename Function>
  static void each(int count, const Function& function) {
    call<<<blocks(count), kThreads, 0, c10::cuda::getCurrentCUDAStream()>>>(count, function);
    C10_CUDA_KERNEL_LAUNCH_CHECK();
  }

  template <typename Function>
  static void sum_lanes(int count, const Function& function) {
    call_and_sum_lanes<<<blocks(count), kThreads, 0, c10::cuda::getCurrentCUDAStream()>>>(count, function);
    C10_CUDA_KERNEL_LAUNCH_CHECK();
  }
};

}  // namespace

TORCH_LIBRARY_IMPL(supcore, CUDA, m) {
  m.impl("deform_conv2d", &Passes<CudaLaunch>::forward);
  m.impl("deform_conv2d_backward", &Passes<CudaLaunch>::backward);
}

}  // namespace supcore
