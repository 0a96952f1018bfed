// What the CPU and the CUDA kernels of the deformable convolution share: sizes of a call, and the sampling arithmetic.
#pragma once

#include <ATen/core/Tensor.h>
#include <c10/util/Exception.h>

#include <array>
#include <cstdint>
#include <limits>
#include <optional>
#include <tuple>

#ifdef __CUDACC__
#define SUPCORE_INLINE __host__ __device__ __forceinline__
#else
#define SUPCORE_INLINE inline
#endif

namespace supcore {

using OptionalTensor = std::optional<at::Tensor>;
using Gradients = std::tuple<at::Tensor, at::Tensor, at::Tensor, at::Tensor>;

// Which gradients the backward pass computes; an absent one is an empty tensor.
struct Needs {
  bool input, offset, weight, mask;
  bool sampling() const { return offset || mask; }
  bool columns() const { return input || sampling(); }
};

// Sizes and steps of one call. `rows` × `columns` is the output grid, `groups` those of the weight.
struct Geometry {
  int batch, channels, height, width;
  int outputs, kernel_height, kernel_width;
  int rows, columns;
  int stride_y, stride_x, padding_y, padding_x, dilation_y, dilation_x;
  int groups, offset_groups;

  SUPCORE_INLINE int taps() const { return kernel_height * kernel_width; }
  SUPCORE_INLINE int area() const { return height * width; }
  SUPCORE_INLINE int pixels() const { return rows * columns; }
  SUPCORE_INLINE int channels_per_group() const { return channels / groups; }
  SUPCORE_INLINE int channels_per_offset_group() const { return channels / offset_groups; }
};

// Of arguments that supcore/ops/deform_conv.py has checked.
inline Geometry geometry_of(
    const at::Tensor& input, const at::Tensor& offset, const at::Tensor& weight, at::IntArrayRef stride,
    at::IntArrayRef padding, at::IntArrayRef dilation) {
  for (const at::Tensor& tensor : {input, offset})
    TORCH_CHECK(tensor.size(1) * tensor.size(2) * tensor.size(3) < std::numeric_limits<int>::max(),
                "deform_conv2d: an image of 2^31 values or more");
  Geometry g{};
  g.batch = input.size(0), g.channels = input.size(1), g.height = input.size(2), g.width = input.size(3);
  g.outputs = weight.size(0), g.kernel_height = weight.size(2), g.kernel_width = weight.size(3);
  g.rows = offset.size(2), g.columns = offset.size(3);
  g.stride_y = stride[0], g.stride_x = stride[1], g.padding_y = padding[0], g.padding_x = padding[1];
  g.dilation_y = dilation[0], g.dilation_x = dilation[1];
  g.groups = g.channels / weight.size(1);
  g.offset_groups = offset.size(1) / (2 * g.taps());
  return g;
}

// The four pixels around a sampling position, row-major, and the position's distance to the first of them.
// A corner outside the image has index `outside`, which the caller reads as zero.
template <typename scalar>
struct Sample {
  int corner[4];
  scalar down, right;
};

// Positions outside (-1, height) × (-1, width) touch no pixel; a position that is not a number stays one.
template <typename scalar>
SUPCORE_INLINE Sample<scalar> locate(scalar y, scalar x, int height, int width, int outside) {
  Sample<scalar> sample{{outside, outside, outside, outside}, y == y ? scalar(0) : y, x == x ? scalar(0) : x};
  if (!(y > -1 && y < height && x > -1 && x < width)) return sample;
  const int row = static_cast<int>(y) - (y < 0), column = static_cast<int>(x) - (x < 0);  // faster than std::floor
  sample.down = y - row;
  sample.right = x - column;
  for (int corner = 0; corner < 4; ++corner) {
    const int r = row + corner / 2, c = column + corner % 2;
    if (r >= 0 && r < height && c >= 0 && c < width) sample.corner[corner] = r * width + c;
  }
  return sample;
}

// Bilinear weights of the four corners, times `factor`.
template <typename scalar>
SUPCORE_INLINE void corner_weights(const Sample<scalar>& sample, scalar factor, scalar (&weights)[4]) {
  const scalar lower = factor * sample.down, upper = factor * (1 - sample.down);
  weights[0] = upper * (1 - sample.right);
  weights[1] = upper * sample.right;
  weights[2] = lower * (1 - sample.right);
  weights[3] = lower * sample.right;
}

// What a sample's gradients come down to: `dots[k]` is the product of the gradient and corner k over the channels.
template <typename scalar>
struct SampleGradient {
  scalar y, x, mask;
};

template <typename scalar>
SUPCORE_INLINE SampleGradient<scalar> sample_gradient(
    const Sample<scalar>& sample, scalar mask, const scalar (&dots)[4]) {
  const scalar down = sample.down, right = sample.right;
  return {
      mask * ((1 - right) * (dots[2] - dots[0]) + right * (dots[3] - dots[1])),
      mask * ((1 - down) * (dots[1] - dots[0]) + down * (dots[3] - dots[2])),
      (1 - down) * ((1 - right) * dots[0] + right * dots[1]) + down * ((1 - right) * dots[2] + right * dots[3])};
}

}  // namespace supcore
