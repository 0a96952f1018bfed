// Deformable convolution on a GPU: functions of an index, and the passes that are composed of them.
//
// They compile as plain C++ too: deform_conv.cu launches them on a stream, tests/unit/ops/emulated.cpp loops, so that a
// machine without a GPU checks all of the indexing. Columns are images×channels×taps×pixels. Indices fit 32 bits, because
// a pass takes only so many images at once.
#pragma once

#include <ATen/Context.h>
#include <ATen/Dispatch.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/matmul.h>
#include <ATen/ops/searchsorted.h>
#include <ATen/ops/sort.h>
#include <ATen/ops/zeros.h>
#include <c10/core/DeviceGuard.h>
#include <c10/core/impl/LocalDispatchKeySet.h>

#include <algorithm>
#include <limits>

#include "sampling.h"

namespace supcore {

constexpr int kOutside = -1;
constexpr int kSliceChannels = 16;  // channels that one index treats

template <typename scalar>
SUPCORE_INLINE scalar read(const scalar* plane, int corner) {
  return corner == kOutside ? scalar(0) : plane[corner];
}

template <typename scalar>
SUPCORE_INLINE void accumulate(scalar* sum, scalar value) {
#ifdef __CUDA_ARCH__
  atomicAdd(sum, value);
#else
  *sum += value;
#endif
}

// The sample of one kernel tap at one output pixel. `offset` points at the offsets of the tap's group.
template <typename scalar>
SUPCORE_INLINE Sample<scalar> locate_tap(const Geometry& g, const scalar* offset, int tap, int pixel, int outside) {
  const int row = pixel / g.columns, column = pixel % g.columns;
  const int base_y = row * g.stride_y - g.padding_y + tap / g.kernel_width * g.dilation_y;
  const int base_x = column * g.stride_x - g.padding_x + tap % g.kernel_width * g.dilation_x;
  const scalar* shift = offset + static_cast<int64_t>(2 * tap) * g.pixels() + pixel;
  return locate<scalar>(base_y + shift[0], base_x + shift[g.pixels()], g.height, g.width, outside);
}

// The tap of one offset group at one output pixel that an index of the kernels below stands for.
struct TapIndex {
  int pixel, tap, group, slice, image;

  SUPCORE_INLINE TapIndex(const Geometry& g, int slices, int index) {
    pixel = index % g.pixels(), index /= g.pixels();
    tap = index % g.taps(), index /= g.taps();
    group = index % g.offset_groups, index /= g.offset_groups;
    slice = index % slices, image = index / slices;
  }
  SUPCORE_INLINE int64_t row(const Geometry& g) const {  // of the mask, half the row of the offset
    return (static_cast<int64_t>(image) * g.offset_groups + group) * g.taps() + tap;
  }
};

template <typename scalar>
struct Taps {
  Geometry g;
  const scalar *offset, *mask;

  SUPCORE_INLINE Sample<scalar> sample(const TapIndex& at) const {
    const scalar* group = offset + 2 * (at.row(g) - at.tap) * g.pixels();
    return locate_tap(g, group, at.tap, at.pixel, kOutside);
  }
  SUPCORE_INLINE scalar factor(const TapIndex& at) const {
    return mask ? mask[at.row(g) * g.pixels() + at.pixel] : scalar(1);
  }
  SUPCORE_INLINE int slices() const { return (g.channels_per_offset_group() + kSliceChannels - 1) / kSliceChannels; }
  // Channels of a slice as first and last, counted through all images.
  SUPCORE_INLINE int64_t first_channel(const TapIndex& at) const {
    return static_cast<int64_t>(at.image) * g.channels + at.group * g.channels_per_offset_group() +
           at.slice * kSliceChannels;
  }
  SUPCORE_INLINE int channels(const TapIndex& at) const {
    const int left = g.channels_per_offset_group() - at.slice * kSliceChannels;
    return left < kSliceChannels ? left : kSliceChannels;
  }
  SUPCORE_INLINE int64_t column(const TapIndex& at, int64_t channel) const {
    return (channel * g.taps() + at.tap) * g.pixels() + at.pixel;
  }
};

template <typename scalar>
struct SampleColumns {  // one index: up to 16 channels of a tap
  Taps<scalar> taps;
  const scalar* input;
  scalar* columns;

  SUPCORE_INLINE void operator()(int index) const {
    const Geometry& g = taps.g;
    const TapIndex at(g, taps.slices(), index);
    const Sample<scalar> sample = taps.sample(at);
    scalar weights[4];
    corner_weights(sample, taps.factor(at), weights);
    const int64_t first = taps.first_channel(at);
    const scalar* plane = input + first * g.area();
    for (int c = 0; c < taps.channels(at); ++c, plane += g.area()) {
      scalar value = 0;
      for (int i = 0; i < 4; ++i) value += weights[i] * read(plane, sample.corner[i]);
      columns[taps.column(at, first + c)] = value;
    }
  }
};

template <typename scalar>
struct SamplingGradients {  // one index: a tap, all of its channels
  Taps<scalar> taps;
  const scalar *input, *grad_columns;
  scalar *grad_offset, *grad_mask;

  SUPCORE_INLINE void operator()(int index) const {
    const Geometry& g = taps.g;
    const TapIndex at(g, 1, index);
    const Sample<scalar> sample = taps.sample(at);
    const int64_t first = taps.first_channel(at);
    const scalar* plane = input + first * g.area();
    scalar dots[4] = {0, 0, 0, 0};
    for (int c = 0; c < g.channels_per_offset_group(); ++c, plane += g.area()) {
      const scalar grad = grad_columns[taps.column(at, first + c)];
      for (int i = 0; i < 4; ++i) dots[i] += grad * read(plane, sample.corner[i]);
    }
    const SampleGradient<scalar> gradient = sample_gradient(sample, taps.factor(at), dots);
    const int64_t row = at.row(g);
    if (grad_mask) grad_mask[row * g.pixels() + at.pixel] = gradient.mask;
    if (!grad_offset) return;
    grad_offset[2 * row * g.pixels() + at.pixel] = gradient.y;
    grad_offset[(2 * row + 1) * g.pixels() + at.pixel] = gradient.x;
  }
};

template <typename scalar>
struct ScatterInput {  // one index: up to 16 channels of a tap; sums in the order of arrival
  Taps<scalar> taps;
  const scalar* grad_columns;
  scalar* grad_input;

  SUPCORE_INLINE void operator()(int index) const {
    const Geometry& g = taps.g;
    const TapIndex at(g, taps.slices(), index);
    const Sample<scalar> sample = taps.sample(at);
    scalar weights[4];
    corner_weights(sample, taps.factor(at), weights);
    const int64_t first = taps.first_channel(at);
    scalar* plane = grad_input + first * g.area();
    for (int c = 0; c < taps.channels(at); ++c, plane += g.area()) {
      const scalar grad = grad_columns[taps.column(at, first + c)];
      for (int i = 0; i < 4; ++i)
        if (sample.corner[i] != kOutside) accumulate(plane + sample.corner[i], weights[i] * grad);
    }
  }
};

template <typename scalar>
struct ListCorners {  // one index: a tap; writes the pixels it touches, `area` for none, and with which weights
  Taps<scalar> taps;
  int* pixels;
  scalar* weights;

  SUPCORE_INLINE void operator()(int index) const {
    const TapIndex at(taps.g, 1, index);
    const Sample<scalar> sample = taps.sample(at);
    scalar corners[4];
    corner_weights(sample, taps.factor(at), corners);
    for (int i = 0; i < 4; ++i) {
      const int64_t entry = 4 * static_cast<int64_t>(index) + i;
      pixels[entry] = sample.corner[i] == kOutside ? taps.g.area() : sample.corner[i];
      weights[entry] = corners[i];
    }
  }
};

template <typename scalar>
struct GatherInput {  // one index: a pixel of the input; sums the entries of a sorted list in their order
  Geometry g;
  const int64_t *starts, *order;  // per image and offset group: area + 1 starts, 4·taps·pixels entries
  const scalar *weights, *grad_columns;
  scalar* grad_input;

  SUPCORE_INLINE void operator()(int index) const {
    const int pixel = index % g.area(), channel = index / g.area();
    const int64_t list = channel / g.channels_per_offset_group(), entries = int64_t(4) * g.taps() * g.pixels();
    const int64_t* range = starts + list * (g.area() + 1) + pixel;
    const scalar* grad = grad_columns + static_cast<int64_t>(channel) * g.taps() * g.pixels();
    scalar sum = 0;
    for (int64_t i = range[0]; i < range[1]; ++i) {
      const int64_t entry = order[list * entries + i];
      sum += weights[list * entries + entry] * grad[entry / 4];
    }
    grad_input[static_cast<int64_t>(index)] = sum;
  }
};

// ---- passes ----------------------------------------------------------------------------------------------------------
constexpr int64_t kMaxColumnBytes = int64_t(1) << 28;  // of one pass, unless a single image needs more

// `Launch()(count, function)` calls function(index) for all indices below count.
template <typename Launch>
struct Passes {
  template <typename Function>
  static void launch(int64_t count, const Function& function) {
    TORCH_CHECK(count < std::numeric_limits<int>::max(), "deform_conv2d: an image too large for 32-bit indices");
    if (count > 0) Launch()(static_cast<int>(count), function);
  }

  static int64_t tap_count(const Geometry& g) {
    return static_cast<int64_t>(g.batch) * g.offset_groups * g.taps() * g.pixels();
  }

  // body(first image, geometry of the images of one pass)
  template <typename Body>
  static void for_each_pass(const Geometry& g, int64_t value_bytes, const Body& body) {
    const int64_t image_bytes = value_bytes * g.channels * g.taps() * g.pixels();
    const int64_t images = std::max<int64_t>(1, kMaxColumnBytes / std::max<int64_t>(1, image_bytes));
    for (int64_t first = 0; first < g.batch; first += images) {
      Geometry part = g;
      part.batch = static_cast<int>(std::min<int64_t>(images, g.batch - first));
      body(first, part);
    }
  }

  static OptionalTensor narrowed(const OptionalTensor& tensor, int64_t first, int64_t count) {
    return tensor ? OptionalTensor(tensor->narrow(0, first, count).contiguous()) : std::nullopt;
  }

  template <typename scalar>
  static Taps<scalar> taps_of(const Geometry& g, const OptionalTensor& offset, const OptionalTensor& mask) {
    return {g, offset->const_data_ptr<scalar>(), mask ? mask->const_data_ptr<scalar>() : nullptr};
  }

  template <typename scalar>
  static at::Tensor sample(const Taps<scalar>& taps, const at::Tensor& input) {
    const Geometry& g = taps.g;
    at::Tensor columns = at::empty({g.batch, g.groups, g.channels_per_group() * g.taps(), g.pixels()}, input.options());
    launch(tap_count(g) * taps.slices(), SampleColumns<scalar>{
        taps, input.const_data_ptr<scalar>(), columns.mutable_data_ptr<scalar>()});
    return columns;
  }

  template <typename scalar>
  static void gather_input(const Taps<scalar>& taps, const at::Tensor& grad_columns, at::Tensor& grad_input) {
    const Geometry& g = taps.g;
    const int64_t lists = static_cast<int64_t>(g.batch) * g.offset_groups;
    const at::Tensor pixels = at::empty({lists, int64_t(4) * g.taps() * g.pixels()}, grad_input.options().dtype(at::kInt));
    const at::Tensor weights = at::empty(pixels.sizes(), grad_input.options());
    launch(tap_count(g), ListCorners<scalar>{
        taps, pixels.mutable_data_ptr<int>(), weights.mutable_data_ptr<scalar>()});
    const auto [sorted, order] = at::sort(pixels, /*stable=*/true, /*dim=*/-1, /*descending=*/false);
    const at::Tensor wanted = at::arange(g.area() + 1, pixels.options()).expand({lists, -1}).contiguous();
    const at::Tensor starts = at::searchsorted(sorted, wanted);
    launch(grad_input.numel(), GatherInput<scalar>{
        g, starts.const_data_ptr<int64_t>(), order.const_data_ptr<int64_t>(), weights.const_data_ptr<scalar>(),
        grad_columns.const_data_ptr<scalar>(), grad_input.mutable_data_ptr<scalar>()});
  }

  static at::Tensor forward(
      const at::Tensor& input, const at::Tensor& offset, const at::Tensor& weight, const OptionalTensor& bias,
      at::IntArrayRef stride, at::IntArrayRef padding, at::IntArrayRef dilation, const OptionalTensor& mask) {
    const Geometry g = geometry_of(input, offset, weight, stride, padding, dilation);
    const c10::DeviceGuard own_device(input.device());
    const c10::impl::ExcludeDispatchKeyGuard no_autocast(c10::autocast_dispatch_keyset);
    const at::Tensor matrices = weight.reshape({1, g.groups, g.outputs / g.groups, -1});
    at::Tensor output = at::empty({g.batch, g.outputs, g.rows, g.columns}, input.options());
    AT_DISPATCH_FLOATING_TYPES(input.scalar_type(), "deform_conv2d", [&] {
      for_each_pass(g, sizeof(scalar_t), [&](int64_t first, const Geometry& part) {
        const OptionalTensor offsets = narrowed(offset, first, part.batch), masks = narrowed(mask, first, part.batch);
        const at::Tensor columns =
            sample(taps_of<scalar_t>(part, offsets, masks), input.narrow(0, first, part.batch).contiguous());
        output.narrow(0, first, part.batch).copy_(
            at::matmul(matrices, columns).view({part.batch, g.outputs, g.rows, g.columns}));
      });
    });
    return bias ? output.add_(bias->view({1, -1, 1, 1})) : output;
  }

  static Gradients backward(
      const at::Tensor& grad, const at::Tensor& input, const at::Tensor& offset, const at::Tensor& weight,
      at::IntArrayRef stride, at::IntArrayRef padding, at::IntArrayRef dilation, const OptionalTensor& mask,
      std::array<bool, 4> asked) {
    const Geometry g = geometry_of(input, offset, weight, stride, padding, dilation);
    const Needs needs{asked[0], asked[1], asked[2], asked[3] && mask};
    const c10::DeviceGuard own_device(input.device());
    const c10::impl::ExcludeDispatchKeyGuard no_autocast(c10::autocast_dispatch_keyset);
    const at::Tensor matrices = weight.reshape({1, g.groups, g.outputs / g.groups, -1});
    const at::Tensor grads = grad.reshape({g.batch, g.groups, g.outputs / g.groups, g.pixels()});
    const auto zeros = [&](bool needed, at::IntArrayRef sizes) {
      return at::zeros(needed ? sizes : at::IntArrayRef({0}), input.options());
    };
    at::Tensor grad_input = zeros(needs.input, input.sizes()), grad_offset = zeros(needs.offset, offset.sizes());
    at::Tensor grad_mask = zeros(needs.mask, needs.mask ? mask->sizes() : at::IntArrayRef({0}));
    at::Tensor grad_weight = zeros(needs.weight, weight.sizes());
    AT_DISPATCH_FLOATING_TYPES(input.scalar_type(), "deform_conv2d_backward", [&] {
      for_each_pass(g, sizeof(scalar_t), [&](int64_t first, const Geometry& part) {
        const OptionalTensor offsets = narrowed(offset, first, part.batch), masks = narrowed(mask, first, part.batch);
        const at::Tensor images = input.narrow(0, first, part.batch).contiguous();
        const at::Tensor grad_part = grads.narrow(0, first, part.batch);
        const Taps<scalar_t> taps = taps_of<scalar_t>(part, offsets, masks);
        const auto pointer = [&](const at::Tensor& tensor, bool needed) {
          return needed ? tensor.narrow(0, first, part.batch).mutable_data_ptr<scalar_t>() : nullptr;
        };
        if (needs.weight)
          grad_weight += at::matmul(grad_part, sample(taps, images).transpose(2, 3)).sum(0).view(weight.sizes());
        if (!needs.columns()) return;
        const at::Tensor grad_columns = at::matmul(matrices.transpose(2, 3), grad_part).contiguous();
        const scalar_t* values = grad_columns.const_data_ptr<scalar_t>();
        if (needs.sampling())
          launch(tap_count(part), SamplingGradients<scalar_t>{
              taps, images.const_data_ptr<scalar_t>(), values, pointer(grad_offset, needs.offset),
              pointer(grad_mask, needs.mask)});
        if (!needs.input) return;
        at::Tensor grad_images = grad_input.narrow(0, first, part.batch);
        if (at::globalContext().deterministicAlgorithms())
          gather_input(taps, grad_columns, grad_images);
        else
          launch(tap_count(part) * taps.slices(), ScatterInput<scalar_t>{
              taps, values, grad_images.mutable_data_ptr<scalar_t>()});
      });
    });
    return {grad_input, grad_offset, grad_weight, grad_mask};
  }
};

}  // namespace supcore
