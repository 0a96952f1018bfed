// Deformable convolution on a GPU: functions of an index, and the passes that are composed of them.
//
// They compile as plain C++ too: deform_conv.cu launches them on a stream, tests/unit/ops/emulated.cpp loops, so that a
// machine without a GPU checks all of the indexing. Indices fit 32 bits, because a pass takes only so many images at once.
//
// Images have their channels last, so that a corner is one contiguous run of channels, however irregular the offsets
// are. Columns are (images·pixels)×groups×taps×(channels/groups), so one matrix product serves all images. With values
// (`scalar`) in bfloat16, positions, masks and sums (`real`) are float32. Results have the memory format of the image.
#pragma once

#include <ATen/Context.h>
#include <ATen/Dispatch.h>
#include <ATen/OpMathType.h>
#include <ATen/ops/arange.h>
#include <ATen/ops/bmm.h>
#include <ATen/ops/empty.h>
#include <ATen/ops/searchsorted.h>
#include <ATen/ops/sort.h>
#include <c10/core/DeviceGuard.h>
#include <c10/core/impl/LocalDispatchKeySet.h>

#include <algorithm>
#include <limits>

#include "sampling.h"

namespace supcore {

constexpr int kOutside = -1;
// Consecutive indices that share the channels of a tap. With a pack each, they cover whole memory sectors of 32 bytes.
constexpr int kLanes = 4;
constexpr int kPackChannels = 4;  // the widest atomic addition takes four floats

// Adjacent channels that one instruction reads or writes.
template <typename scalar, int width>
struct alignas(sizeof(scalar) * width) Pack {
  scalar values[width];
};

template <int width, typename scalar>
SUPCORE_INLINE Pack<scalar, width> read(const scalar* address) {
  return *reinterpret_cast<const Pack<scalar, width>*>(address);
}

// `image` points at a channel of the first pixel.
template <int width, typename scalar>
SUPCORE_INLINE Pack<scalar, width> read_corner(const scalar* image, int corner, int channels) {
  if (corner == kOutside) return {};
  return read<width>(image + corner * channels);
}

template <typename real, int width>
SUPCORE_INLINE void accumulate(real* sums, const Pack<real, width>& terms) {
  for (int c = 0; c < width; ++c) {
#ifdef __CUDA_ARCH__
    atomicAdd(sums + c, terms.values[c]);
#else
    sums[c] += terms.values[c];
#endif
  }
}

#if defined(__CUDA_ARCH__) && __CUDA_ARCH__ >= 900 && CUDART_VERSION >= 12010
// Since Hopper, a whole pack takes one atomic addition instead of four.
SUPCORE_INLINE void accumulate(float* sums, const Pack<float, 4>& terms) {
  const float4 vector = {terms.values[0], terms.values[1], terms.values[2], terms.values[3]};
  atomicAdd(reinterpret_cast<float4*>(sums), vector);
}
#endif

// Divides by a multiplication, because a GPU has no instruction for an integer division. Exact from 0 to 2^31 - 1.
struct Divisor {
  int value, shift = 31;
  uint32_t multiplier;

  explicit Divisor(int divisor) : value(divisor) {
    while ((int64_t(1) << (shift - 31)) < divisor) ++shift;
    multiplier = static_cast<uint32_t>((uint64_t(1) << shift) / divisor + 1);
  }
  SUPCORE_INLINE int divide(int number, int& remainder) const {
    const int quotient = static_cast<int>((uint64_t(static_cast<uint32_t>(number)) * multiplier) >> shift);
    remainder = number - quotient * value;
    return quotient;
  }
};

// The tap of one offset group at one output pixel.
struct TapIndex {
  int group, tap, pixel, image;
};

// Offsets or masks as images×maps×pixels, read in the layout that they come in.
template <typename real>
struct StridedMaps {
  const real* values = nullptr;
  int64_t image_stride = 0, map_stride = 0, pixel_stride = 0;

  explicit StridedMaps(const OptionalTensor& maps) {
    if (!maps) return;
    values = maps->const_data_ptr<real>();
    image_stride = maps->stride(0), map_stride = maps->stride(1), pixel_stride = maps->stride(2);
  }
  SUPCORE_INLINE real operator()(const TapIndex& at, int map) const {
    return values[at.image * image_stride + map * map_stride + at.pixel * pixel_stride];
  }
};

template <typename real>
struct Taps {
  Geometry g;
  StridedMaps<real> offset, mask;
  Divisor offset_groups{g.offset_groups}, taps{g.taps()}, pixels{g.pixels()}, columns{g.columns};
  Divisor kernel_width{g.kernel_width}, group_channels{g.channels_per_group()};
  int offset_group_channels = g.channels_per_offset_group();

  Taps(const Geometry& geometry, const OptionalTensor& offsets, const OptionalTensor& masks)
      : g(geometry), offset(offsets), mask(masks) {}

  int64_t count() const { return static_cast<int64_t>(g.batch) * g.pixels() * g.taps() * g.offset_groups; }

  // Taps are numbered in the order of the columns, so that neighboring threads touch neighboring memory.
  SUPCORE_INLINE TapIndex find(int number) const {
    TapIndex at;
    number = offset_groups.divide(number, at.group);
    number = taps.divide(number, at.tap);
    at.image = pixels.divide(number, at.pixel);
    return at;
  }
  SUPCORE_INLINE int map(const TapIndex& at) const { return at.group * g.taps() + at.tap; }  // of the mask
  SUPCORE_INLINE int64_t row(const TapIndex& at) const {  // of a contiguous mask, half the row of such an offset
    return static_cast<int64_t>(at.image) * g.offset_groups * g.taps() + map(at);
  }
  SUPCORE_INLINE Sample<real> sample(const TapIndex& at) const {
    int x, tap_x;
    const int y = columns.divide(at.pixel, x), tap_y = kernel_width.divide(at.tap, tap_x);
    const int base_y = y * g.stride_y - g.padding_y + tap_y * g.dilation_y;
    const int base_x = x * g.stride_x - g.padding_x + tap_x * g.dilation_x;
    const real shift_y = offset(at, 2 * map(at)), shift_x = offset(at, 2 * map(at) + 1);
    return locate<real>(base_y + shift_y, base_x + shift_x, g.height, g.width, kOutside);
  }
  SUPCORE_INLINE real factor(const TapIndex& at) const { return mask.values ? mask(at, map(at)) : real(1); }
  SUPCORE_INLINE int first_channel(const TapIndex& at) const { return at.group * offset_group_channels; }
  SUPCORE_INLINE int end_channel(const TapIndex& at) const { return first_channel(at) + offset_group_channels; }
  SUPCORE_INLINE int64_t image_start(const TapIndex& at) const {
    return static_cast<int64_t>(at.image) * (g.area() * g.channels);
  }
  SUPCORE_INLINE int64_t column(const TapIndex& at, int channel) const {
    int within;
    const int group = group_channels.divide(channel, within);
    const int64_t start = static_cast<int64_t>(at.image * g.pixels() + at.pixel) * (g.taps() * g.channels);
    return start + ((group * g.taps() + at.tap) * group_channels.value + within);
  }
};

template <typename scalar, int width>
struct SampleColumns {  // one index: a lane of a tap
  using real = at::opmath_type<scalar>;
  Taps<real> taps;
  const scalar* input;
  scalar* columns;

  SUPCORE_INLINE void operator()(int index) const {
    const TapIndex at = taps.find(index / kLanes);
    const Sample<real> sample = taps.sample(at);
    real weights[4];
    corner_weights(sample, taps.factor(at), weights);
    const scalar* image = input + taps.image_start(at);
    const int first = taps.first_channel(at) + index % kLanes * width;
    for (int channel = first; channel < taps.end_channel(at); channel += kLanes * width) {
      Pack<scalar, width> corners[4], result;
      for (int i = 0; i < 4; ++i) corners[i] = read_corner<width>(image + channel, sample.corner[i], taps.g.channels);
      for (int c = 0; c < width; ++c) {
        real value = 0;
        for (int i = 0; i < 4; ++i) value += weights[i] * static_cast<real>(corners[i].values[c]);
        result.values[c] = static_cast<scalar>(value);
      }
      *reinterpret_cast<Pack<scalar, width>*>(columns + taps.column(at, channel)) = result;
    }
  }
};

// The gradients that follow from that of the columns, which is the largest tensor and therefore read only once.
// A gradient whose pointer is null is skipped. That of the input is summed in the order of arrival.
template <typename scalar, int width>
struct SamplingGradients {  // one index: a lane of a tap
  using real = at::opmath_type<scalar>;
  Taps<real> taps;
  const scalar *input, *grad_columns;
  real *grad_input, *grad_offset, *grad_mask;

  // Returns the share of this lane in the gradients of the offset and the mask.
  SUPCORE_INLINE SampleGradient<real> operator()(int index) const {
    const TapIndex at = taps.find(index / kLanes);
    const Sample<real> sample = taps.sample(at);
    const real factor = taps.factor(at);
    real weights[4], dots[4] = {0, 0, 0, 0};
    corner_weights(sample, factor, weights);
    const int first = taps.first_channel(at) + index % kLanes * width;
    for (int channel = first; channel < taps.end_channel(at); channel += kLanes * width) {
      const int64_t start = taps.image_start(at) + channel;
      const Pack<scalar, width> grad = read<width>(grad_columns + taps.column(at, channel));
      if (grad_offset || grad_mask) {
        Pack<scalar, width> corners[4];
        for (int i = 0; i < 4; ++i) corners[i] = read_corner<width>(input + start, sample.corner[i], taps.g.channels);
        for (int i = 0; i < 4; ++i)
          for (int c = 0; c < width; ++c)
            dots[i] += static_cast<real>(grad.values[c]) * static_cast<real>(corners[i].values[c]);
      }
      if (!grad_input) continue;
      for (int i = 0; i < 4; ++i) {
        if (sample.corner[i] == kOutside) continue;
        Pack<real, width> terms;
        for (int c = 0; c < width; ++c) terms.values[c] = weights[i] * static_cast<real>(grad.values[c]);
        accumulate(grad_input + start + sample.corner[i] * taps.g.channels, terms);
      }
    }
    return sample_gradient(sample, factor, dots);
  }

  SUPCORE_INLINE void store(int index, const SampleGradient<real>& sum) const {
    const TapIndex at = taps.find(index / kLanes);
    const int64_t row = taps.row(at), pixels = taps.g.pixels();
    if (grad_mask) grad_mask[row * pixels + at.pixel] = sum.mask;
    if (!grad_offset) return;
    grad_offset[2 * row * pixels + at.pixel] = sum.y;
    grad_offset[(2 * row + 1) * pixels + at.pixel] = sum.x;
  }
};

template <typename real>
struct ListCorners {  // one index: a tap; writes the pixels it touches, `area` for none, and with which weights
  Taps<real> taps;
  int* pixels;
  real* weights;

  SUPCORE_INLINE void operator()(int index) const {
    const TapIndex at = taps.find(index);
    const Sample<real> sample = taps.sample(at);
    real corners[4];
    corner_weights(sample, taps.factor(at), corners);
    for (int i = 0; i < 4; ++i) {
      const int64_t entry = 4 * (taps.row(at) * taps.g.pixels() + at.pixel) + i;
      pixels[entry] = sample.corner[i] == kOutside ? taps.g.area() : sample.corner[i];
      weights[entry] = corners[i];
    }
  }
};

template <typename scalar>
struct GatherInput {  // one index: a value of the input; sums the entries of a sorted list in their order
  using real = at::opmath_type<scalar>;
  Taps<real> taps;
  const int64_t *starts, *order;  // per image and offset group: area + 1 starts, 4·taps·pixels entries
  const real* weights;
  const scalar* grad_columns;
  real* grad_input;

  SUPCORE_INLINE void operator()(int index) const {
    const Geometry& g = taps.g;
    const int channel = index % g.channels, pixel = index / g.channels % g.area();
    TapIndex at;
    at.image = index / g.channels / g.area();
    at.group = channel / taps.offset_group_channels;
    const int64_t list = at.image * g.offset_groups + at.group, entries = int64_t(4) * g.taps() * g.pixels();
    const int64_t* range = starts + list * (g.area() + 1) + pixel;
    real sum = 0;
    for (int64_t i = range[0]; i < range[1]; ++i) {
      const int64_t entry = order[list * entries + i];
      at.tap = taps.pixels.divide(static_cast<int>(entry / 4), at.pixel);
      sum += weights[list * entries + entry] * static_cast<real>(grad_columns[taps.column(at, channel)]);
    }
    grad_input[index] = sum;
  }
};

// ---- passes ----------------------------------------------------------------------------------------------------------
constexpr int64_t kMaxColumnBytes = int64_t(1) << 28;  // of one pass, unless a single image needs more

// `Launch::each(count, function)` calls function(index) for all indices below count. `Launch::sum_lanes` also adds the
// results of each `kLanes` indices, in a fixed order, and calls function.store(first of these indices, sum).
template <typename Launch>
struct Passes {
  static int checked(int64_t count) {
    TORCH_CHECK(count < std::numeric_limits<int>::max(), "deform_conv2d: an image too large for 32-bit indices");
    return static_cast<int>(count);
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

  static OptionalTensor narrowed_maps(const OptionalTensor& tensor, int64_t first, int64_t count) {
    return tensor ? OptionalTensor(tensor->narrow(0, first, count).flatten(2)) : std::nullopt;
  }

  // Of the output and the gradient of the input. derivatives.py states the same rule to the compiler.
  static at::MemoryFormat result_format(const at::Tensor& input) {
    const bool last = !input.is_contiguous() && input.is_contiguous(at::MemoryFormat::ChannelsLast);
    return last ? at::MemoryFormat::ChannelsLast : at::MemoryFormat::Contiguous;
  }

  static at::Tensor empty_channels_last(at::IntArrayRef sizes, const at::Tensor& like) {
    return at::empty(sizes, like.options(), at::MemoryFormat::ChannelsLast);
  }

  // Converts a channels-last result to the dtype and the memory format of the input, in at most one copy.
  static at::Tensor like_input(const at::Tensor& result, const at::Tensor& input) {
    const at::MemoryFormat format = result_format(input);
    if (format == at::MemoryFormat::ChannelsLast && result.scalar_type() == input.scalar_type()) return result;
    return at::empty(result.sizes(), input.options(), format).copy_(result);
  }

  // A view groups×(images·pixels)×(channels/groups) of channels-last images.
  static at::Tensor by_group(const Geometry& g, const at::Tensor& images) {
    return images.permute({0, 2, 3, 1}).view({-1, g.groups, images.size(1) / g.groups}).transpose(0, 1);
  }

  // The weight as groups×(outputs/groups)×(taps·channels/groups), matching the columns.
  static at::Tensor weight_matrices(const Geometry& g, const at::Tensor& weight) {
    return weight.permute({0, 2, 3, 1}).reshape({g.groups, g.outputs / g.groups, g.taps() * g.channels_per_group()});
  }

  // Columns, viewed as groups×(images·pixels)×(taps·channels/groups).
  static at::Tensor empty_columns(const Geometry& g, const at::Tensor& like) {
    const int64_t rows = static_cast<int64_t>(g.batch) * g.pixels();
    return at::empty({rows, g.groups, g.taps() * g.channels_per_group()}, like.options()).transpose(0, 1);
  }

  // A pack must not straddle two groups, and must be aligned, which a view into another tensor may not be.
  static bool fits_packs(const Geometry& g, const at::Tensor& images) {
    const auto address = reinterpret_cast<uintptr_t>(images.const_data_ptr());
    const bool is_aligned = address % (kPackChannels * images.element_size()) == 0;
    const bool divides = g.channels_per_group() % kPackChannels == 0 && g.channels_per_offset_group() % kPackChannels == 0;
    return is_aligned && divides;
  }

  template <typename scalar, typename real>
  static void sample(const Taps<real>& taps, const at::Tensor& images, const at::Tensor& columns) {
    const int count = checked(taps.count() * kLanes);
    const scalar* input = images.const_data_ptr<scalar>();
    scalar* values = columns.mutable_data_ptr<scalar>();
    if (fits_packs(taps.g, images))
      Launch::each(count, SampleColumns<scalar, kPackChannels>{taps, input, values});
    else
      Launch::each(count, SampleColumns<scalar, 1>{taps, input, values});
  }

  template <typename scalar, typename real>
  static void sampling_gradients(
      const Taps<real>& taps, const at::Tensor& images, const at::Tensor& grad_columns, real* grad_input,
      real* grad_offset, real* grad_mask) {
    if (!grad_input && !grad_offset && !grad_mask) return;
    const int count = checked(taps.count() * kLanes);
    const scalar *input = images.const_data_ptr<scalar>(), *values = grad_columns.const_data_ptr<scalar>();
    if (fits_packs(taps.g, images))
      Launch::sum_lanes(
          count, SamplingGradients<scalar, kPackChannels>{taps, input, values, grad_input, grad_offset, grad_mask});
    else
      Launch::sum_lanes(count, SamplingGradients<scalar, 1>{taps, input, values, grad_input, grad_offset, grad_mask});
  }

  template <typename scalar, typename real>
  static void gather_input(const Taps<real>& taps, const at::Tensor& grad_columns, const at::Tensor& grad_input) {
    const Geometry& g = taps.g;
    const int64_t lists = static_cast<int64_t>(g.batch) * g.offset_groups;
    const at::Tensor pixels = at::empty({lists, int64_t(4) * g.taps() * g.pixels()}, grad_input.options().dtype(at::kInt));
    const at::Tensor weights = at::empty(pixels.sizes(), grad_input.options());
    Launch::each(checked(taps.count()), ListCorners<real>{
        taps, pixels.mutable_data_ptr<int>(), weights.mutable_data_ptr<real>()});
    const auto [sorted, order] = at::sort(pixels, /*stable=*/true, /*dim=*/-1, /*descending=*/false);
    const at::Tensor wanted = at::arange(g.area() + 1, pixels.options()).expand({lists, -1}).contiguous();
    const at::Tensor starts = at::searchsorted(sorted, wanted);
    Launch::each(checked(grad_input.numel()), GatherInput<scalar>{
        taps, starts.const_data_ptr<int64_t>(), order.const_data_ptr<int64_t>(), weights.const_data_ptr<real>(),
        grad_columns.const_data_ptr<scalar>(), grad_input.mutable_data_ptr<real>()});
  }

  static at::Tensor forward(
      const at::Tensor& input, const at::Tensor& offset, const at::Tensor& weight, const OptionalTensor& bias,
      at::IntArrayRef stride, at::IntArrayRef padding, at::IntArrayRef dilation, const OptionalTensor& mask) {
    const Geometry g = geometry_of(input, offset, weight, stride, padding, dilation);
    const c10::DeviceGuard own_device(input.device());
    const c10::impl::ExcludeDispatchKeyGuard no_autocast(c10::autocast_dispatch_keyset);
    const at::Tensor matrices = weight_matrices(g, weight);
    const at::Tensor output = empty_channels_last({g.batch, g.outputs, g.rows, g.columns}, input);
    AT_DISPATCH_FLOATING_TYPES_AND(at::kBFloat16, input.scalar_type(), "deform_conv2d", [&] {
      using real = at::opmath_type<scalar_t>;
      for_each_pass(g, sizeof(scalar_t), [&](int64_t first, const Geometry& part) {
        const OptionalTensor offsets = narrowed_maps(offset, first, part.batch);
        const OptionalTensor masks = narrowed_maps(mask, first, part.batch);
        const at::Tensor images = input.narrow(0, first, part.batch).contiguous(at::MemoryFormat::ChannelsLast);
        const at::Tensor columns = empty_columns(part, input);
        sample<scalar_t>(Taps<real>(part, offsets, masks), images, columns);
        at::Tensor results = by_group(g, output.narrow(0, first, part.batch));
        at::bmm_out(results, columns, matrices.transpose(1, 2));
      });
    });
    if (bias) output.add_(bias->view({1, -1, 1, 1}));
    return like_input(output, input);
  }

  static Gradients backward(
      const at::Tensor& grad, const at::Tensor& input, const at::Tensor& offset, const at::Tensor& weight,
      at::IntArrayRef stride, at::IntArrayRef padding, at::IntArrayRef dilation, const OptionalTensor& mask,
      std::array<bool, 4> asked) {
    const Geometry g = geometry_of(input, offset, weight, stride, padding, dilation);
    const Needs needs{asked[0], asked[1], asked[2], asked[3] && mask};
    const c10::DeviceGuard own_device(input.device());
    const c10::impl::ExcludeDispatchKeyGuard no_autocast(c10::autocast_dispatch_keyset);
    const bool gathers = needs.input && at::globalContext().deterministicAlgorithms();
    const at::Tensor matrices = weight_matrices(g, weight);
    const auto absent = [](const at::Tensor& like) { return at::empty({0}, like.options()); };

    // Sums have the dtype of the offsets, which is float32 at least. The other gradients are written, not added to.
    const at::Tensor input_sums = needs.input ? empty_channels_last(input.sizes(), offset).zero_() : at::Tensor();
    const at::Tensor weight_sums = needs.weight ? at::empty(matrices.sizes(), offset.options()).zero_() : at::Tensor();
    const at::Tensor grad_offset = needs.offset ? at::empty(offset.sizes(), offset.options()) : absent(offset);
    const at::Tensor grad_mask = needs.mask ? at::empty(mask->sizes(), offset.options()) : absent(offset);
    AT_DISPATCH_FLOATING_TYPES_AND(at::kBFloat16, input.scalar_type(), "deform_conv2d_backward", [&] {
      using real = at::opmath_type<scalar_t>;
      for_each_pass(g, sizeof(scalar_t), [&](int64_t first, const Geometry& part) {
        const OptionalTensor offsets = narrowed_maps(offset, first, part.batch);
        const OptionalTensor masks = narrowed_maps(mask, first, part.batch);
        const Taps<real> taps(part, offsets, masks);
        const at::Tensor images = input.narrow(0, first, part.batch).contiguous(at::MemoryFormat::ChannelsLast);
        const at::Tensor grads = by_group(g, grad.narrow(0, first, part.batch).contiguous(at::MemoryFormat::ChannelsLast));
        const auto pointer = [&](const at::Tensor& tensor, bool needed) {
          return needed ? tensor.narrow(0, first, part.batch).mutable_data_ptr<real>() : nullptr;
        };
        at::Tensor columns = empty_columns(part, input);
        if (needs.weight) {
          sample<scalar_t>(taps, images, columns);
          weight_sums.add_(at::bmm(grads.transpose(1, 2), columns));
        }
        if (!needs.columns()) return;
        at::bmm_out(columns, grads, matrices);  // from here on, their gradient
        sampling_gradients<scalar_t, real>(
            taps, images, columns, pointer(input_sums, needs.input && !gathers), pointer(grad_offset, needs.offset),
            pointer(grad_mask, needs.mask));
        if (gathers) gather_input<scalar_t>(taps, columns, input_sums.narrow(0, first, part.batch));
      });
    });

    const at::Tensor grad_input = needs.input ? like_input(input_sums, input) : absent(input);
    const at::Tensor grad_weight = needs.weight ? at::empty(weight.sizes(), weight.options()) : absent(weight);
    if (needs.weight)
      grad_weight.copy_(weight_sums.view({g.outputs, g.kernel_height, g.kernel_width, -1}).permute({0, 3, 1, 2}));
    return {grad_input, grad_offset, grad_weight, grad_mask};
  }
};

}  // namespace supcore
