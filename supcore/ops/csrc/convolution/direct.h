// Convolutions by their definition, with any kernel, stride and dilation, and transposed ones: one row at a time.
//
// A transposed convolution with the stride s has s phases along a row. The outputs of one phase have the same taps and
// read neighboring inputs, so no zeros are multiplied.
//
// The lanes of a vector are output channels, and the weight is panels × taps × inputs × channels of a panel. With few
// outputs, most lanes would be idle. Then they are input channels, and the weight is outputs × taps × inputs.
#pragma once

#include "layer.h"

namespace supcore::direct {

constexpr int kPixels = kRegisters == 32 ? 8 : 6;  // that are summed at a time

struct Tap {
  int64_t number;  // in the kernel
  int64_t row;     // the first pixel of the row of the input that it reads
  int64_t column;  // that it reads for the first output of the phase; it may be outside
  int64_t run;     // taps from this one on whose inputs and weights follow each other in memory
};

class Row {
 public:
  static int64_t all_rows(const Shape& shape) { return shape.batch * shape.z.output * shape.y.output; }

  // Vectors of memory that a row needs: a pixel of zeros, and the taps.
  static int64_t memory(const Shape& shape) {
    return vectors_of(shape.inputs) + vectors_of(all_taps(shape) * sizeof(Tap) / sizeof(float));
  }

  Row(const Layer& layer, int64_t number, Vector* memory)
      : layer(layer),
        row(in_bands(layer, number)),
        phases(layer.is_transposed ? layer.x.stride : 1),
        step(layer.is_transposed ? 1 : layer.x.stride),
        zeros(reinterpret_cast<float*>(memory)),
        taps(reinterpret_cast<Tap*>(memory + vectors_of(layer.inputs))) {
    for (int64_t vector = 0; vector < vectors_of(layer.inputs); vector++) memory[vector] = Vector{};
  }

  void convolve() {
    const int64_t vectors = vectors_of(layer.outputs);
    for (phase = 0; phase < phases; phase++) {
      list_taps();
      length = divided_up(layer.x.output - phase, phases);
      if (layer.method == kFewOutputs) {
        for (int64_t first = 0; first < length; first += kPixels)
          for (int64_t channel = 0; channel < layer.outputs; channel++) sum_channel(first, channel);
        continue;
      }
      for (int64_t vector = 0; vector < vectors; vector += kPanel)
        for (int64_t first = 0; first < length; first += kPixels)
          vector + kPanel <= vectors ? sum_panel<kPanel>(first, vector) : sum_panel<1>(first, vector);
    }
  }

 private:
  static int64_t all_taps(const Shape& shape) { return shape.z.taps * shape.y.taps * shape.x.taps; }

  // The row that is computed as this number. A band of rows goes through the whole depth before the next one does, so
  // that the slice in front is still in the cache.
  static int64_t in_bands(const Shape& shape, int64_t number) {
    constexpr int64_t kBand = 8;
    const int64_t depth = shape.z.output, height = shape.y.output;
    const int64_t in_image = number % (depth * height), top = in_image / (depth * kBand) * kBand;
    const int64_t in_band = in_image - top * depth, rows = smaller(kBand, height - top);
    return number - in_image + in_band / rows * height + top + in_band % rows;
  }

  // Whether a tap contributes to an output along an axis, and which input it reads, which may be outside.
  INLINE bool reads(const Axis& axis, int64_t output, int64_t tap, int64_t& input) const {
    if (!layer.is_transposed) {
      input = output * axis.stride - axis.padding + tap * axis.dilation;
      return true;
    }
    const int64_t stretched = output + axis.padding - tap * axis.dilation;
    input = stretched / axis.stride;
    return stretched % axis.stride == 0;
  }

  // The taps of this row and phase, without those in the padding above, below, in front and behind.
  void list_taps() {
    const Axis &z = layer.z, &y = layer.y, &x = layer.x;
    const int64_t image = row / y.output / z.output;
    const bool are_adjacent = !layer.is_transposed && x.dilation == 1 && layer.method == kDirect;
    count = 0, leftmost = INT32_MAX, rightmost = INT32_MIN;
    for (int64_t i = 0, depth; i < z.taps; i++) {
      if (!reads(z, row / y.output % z.output, i, depth) || depth < 0 || depth >= z.input) continue;
      for (int64_t j = 0, height; j < y.taps; j++) {
        if (!reads(y, row % y.output, j, height) || height < 0 || height >= y.input) continue;
        for (int64_t k = 0, column; k < x.taps; k++) {
          if (!reads(x, phase, k, column)) continue;
          const int64_t first_pixel = ((image * z.input + depth) * y.input + height) * x.input;
          taps[count++] = {(i * y.taps + j) * x.taps + k, first_pixel, column, are_adjacent ? x.taps - k : 1};
          if (column < leftmost) leftmost = column;
          if (column > rightmost) rightmost = column;
        }
      }
    }
  }

  // Calls add(number of the tap, pixels, offset, length) for all taps. Output p reads from pixels[p] + offset on.
  template <typename Add>
  INLINE void for_each_tap(int64_t first, const Add& add) const {
    const int64_t channels = layer.inputs, width = layer.x.input;
    const float* pixels[kPixels];
    if (leftmost + first * step >= 0 && rightmost + (first + kPixels - 1) * step < width) {
      UNROLLED for (int p = 0; p < kPixels; p++) pixels[p] = layer.input + (first + p) * step * channels;
      for (const Tap* tap = taps; tap < taps + count; tap += tap->run)
        add(tap->number, pixels, (tap->row + tap->column) * channels, tap->run * channels);
      return;
    }
    for (const Tap* tap = taps; tap < taps + count; tap++) {
      UNROLLED for (int p = 0; p < kPixels; p++) {
        const int64_t column = tap->column + (first + p) * step;
        pixels[p] = uint64_t(column) < uint64_t(width) ? layer.input + (tap->row + column) * channels : zeros;
      }
      add(tap->number, pixels, 0, channels);
    }
  }

  INLINE int64_t output_pixel(int64_t number) const { return row * layer.x.output + phase + number * phases; }

  // The outputs from `first` on, in the channels of one panel.
  template <int kVectors>
  __attribute__((noinline)) void sum_panel(int64_t first, int64_t vector) const {
    const int64_t channels = layer.inputs;
    const Vector* panel = layer.weight + vector * all_taps(layer) * channels;
    Vector sums[kVectors][kPixels];
    UNROLLED for (int k = 0; k < kVectors; k++) UNROLLED for (int p = 0; p < kPixels; p++) sums[k][p] = Vector{};
    for_each_tap(first, [&](int64_t tap, const float* const* pixels, int64_t offset, int64_t length) INLINED {
      const Vector* weight = panel + tap * channels * kPanel;
      const int64_t end = offset + length;
      // The taps of a row of the kernel together fetch what the next but one call reads there.
      const float* ahead = pixels[0] + offset + 2 * kPixels * step * channels;
      const int64_t pace = length == channels ? kPixels * step : kPixels * step / 3 + 1;
      do {
        fetch_ahead(ahead), ahead += pace;
        UNROLLED for (int p = 0; p < kPixels; p++) {
          const Vector value = broadcast(pixels[p][offset]);
          UNROLLED for (int k = 0; k < kVectors; k++) sums[k][p] += value * weight[k];
        }
        weight += kPanel;
      } while (++offset < end);
    });
    Vector results[kVectors][kPixels];  // a loop over `sums` itself would keep them out of the registers
    UNROLLED for (int k = 0; k < kVectors; k++) UNROLLED for (int p = 0; p < kPixels; p++) results[k][p] = sums[k][p];
    const int64_t pixel = output_pixel(first), distance = phases, outputs = smaller(kPixels, length - first);
    for (int k = 0; k < kVectors; k++) {
      const Writer writer(layer, vector + k);
      for (int64_t p = 0; p < outputs; p++) {
        writer.expect(pixel + (p + 2 * kPixels) * distance);
        writer.write(pixel + p * distance, results[k][p]);
      }
    }
  }

  // The outputs from `first` on, in one channel, with the bias but without shortcut and activation.
  __attribute__((noinline)) void sum_channel(int64_t first, int64_t channel) const {
    const int64_t channels = layer.inputs, vectors = vectors_of(channels);
    const Vector* kernel = layer.weight + channel * all_taps(layer) * vectors;
    if (count > 0 && channel == 0 && phase == 0) {  // earlier rows of the output have read all but the last row
      const float* ahead = layer.input + (taps[count - 1].row + (first + 4 * kPixels) * step) * channels;
      for (int64_t value = 0; value < kPixels * step * channels; value += 16) fetch_ahead(ahead + value);
    }
    Vector sums[8];
    UNROLLED for (int p = 0; p < 8; p++) sums[p] = Vector{};
    for_each_tap(first, [&](int64_t tap, const float* const* pixels, int64_t offset, int64_t) INLINED {
      for (int64_t vector = 0; vector < vectors; vector++) {
        const Vector weight = kernel[tap * vectors + vector];
        const int lanes = lanes_of(channels, vector);
        UNROLLED for (int p = 0; p < kPixels; p++)
          sums[p] += load(pixels[p] + offset + vector * kLanes, lanes) * weight;
      }
    });
    const float bias = reinterpret_cast<const float*>(layer.bias)[channel];
    const Four results[] = {sums_of_lanes(sums) + bias, sums_of_lanes(sums + 4) + bias};
    float* output = layer.output + output_pixel(first) * layer.outputs + channel;
    const int64_t distance = phases * layer.outputs, outputs = smaller(kPixels, length - first);
    for (int64_t p = 0; p < outputs; p++) output[p * distance] = reinterpret_cast<const float*>(results)[p];
  }

  const Layer& layer;
  const int64_t row;
  const int64_t phases, step;  // from one output of a phase to the next, in the output and in the input
  const float* const zeros;
  Tap* const taps;
  int64_t phase, length;               // the present phase, and its outputs
  int64_t count, leftmost, rightmost;  // of its taps, and their columns
};

}  // namespace supcore::direct
