// Convolutions of a few channels, on tensors with the channels first. The lanes of a vector are neighboring columns.
//
// A thread copies the inputs of a band of rows, with their padding, so that no sum has a border. With a stride, it sorts
// the columns by their remainder. For a transposed convolution, it puts zeros between the inputs instead, and the weight
// is already mirrored. The weight is groups of outputs × taps × inputs × outputs of a group. There is no dilation, no
// stride in depth, no shortcut, and no activation but ReLU.
#pragma once

#include <cstring>

#include "layer.h"

namespace supcore::planar {

constexpr int kGroup = 4, kColumns = 3;  // output channels, and vectors of columns, that are summed at a time
constexpr int64_t kRows = 8;             // of a band

class Band {
 public:
  static int64_t all_bands(const Shape& shape) { return shape.batch * divided_up(shape.y.output, kRows); }

  explicit Band(const Layer& layer)
      : layer(layer),
        down(layer.is_transposed ? 1 : layer.y.stride),
        across(layer.is_transposed ? 1 : layer.x.stride),
        rows((kRows - 1) * down + layer.y.taps),
        line((vectors_of(layer.x.output + layer.x.taps) + 1) * kLanes),
        row_size(layer.inputs * across * line),
        taps(layer.y.taps * layer.x.taps * layer.inputs) {}

  // Vectors of memory that it needs: the inputs, and where each tap of a slice reads.
  int64_t memory() const { return vectors_of(layer.z.input * rows * row_size + taps); }

  void convolve(int64_t number, Vector* memory) const {
    const int64_t bands = divided_up(layer.y.output, kRows), image = number / bands, top = number % bands * kRows;
    float* inputs = reinterpret_cast<float*>(memory);
    int32_t* offsets = reinterpret_cast<int32_t*>(inputs + layer.z.input * rows * row_size);
    copy_inputs(image, top, inputs);
    list_taps(offsets);
    for (int64_t y = top; y < smaller(top + kRows, layer.y.output); y++) {
      for (int64_t z = 0; z < layer.z.output; z++) {
        for (int64_t channel = 0; channel < layer.outputs; channel += kGroup) {
          const int64_t row = ((image * layer.outputs + channel) * layer.z.output + z) * layer.y.output + y;
          const Place place{inputs + (y - top) * down * row_size, offsets, z, channel, row * layer.x.output};
          switch (layer.outputs - channel) {
            case 1: sum_row<1, 8>(place); break;
            case 2: sum_row<2, 5>(place); break;
            case 3: sum_row<3, kColumns>(place); break;
            default: sum_row<kGroup, kColumns>(place);
          }
        }
      }
    }
  }

 private:
  // A row of a group of outputs.
  struct Place {
    const float* inputs;  // the first row that it reads, at the depth 0
    const int32_t* offsets;
    int64_t z, channel, first_output;
  };

  // As depth × rows × channels × remainders × columns.
  void copy_inputs(int64_t image, int64_t top, float* inputs) const {
    const int64_t spread = layer.is_transposed ? layer.y.stride : 1;
    for (int64_t z = 0; z < layer.z.input; z++) {
      for (int64_t row = 0; row < rows; row++, inputs += row_size) {
        std::memset(inputs, 0, row_size * sizeof(float));
        const int64_t y = top * down - layer.y.padding + row;
        if (y < 0 || y % spread || y / spread >= layer.y.input) continue;
        for (int64_t channel = 0; channel < layer.inputs; channel++) {
          const int64_t slice = (image * layer.inputs + channel) * layer.z.input + z;
          copy_line(layer.input + (slice * layer.y.input + y / spread) * layer.x.input, inputs + channel * across * line);
        }
      }
    }
  }

  void copy_line(const float* from, float* to) const {
    const Axis x = layer.x;
    if (x.stride == 1) {
      std::memcpy(to + x.padding, from, x.input * sizeof(float));
    } else if (layer.is_transposed) {
      UNROLLED for (int64_t column = 0; column < x.input; column++) to[x.padding + column * x.stride] = from[column];
    } else {
      for (int64_t first = 0; first < smaller(x.stride, x.input); first++) {
        float* sorted = to + (first + x.padding) % x.stride * line + (first + x.padding) / x.stride;
        const int64_t count = divided_up(x.input - first, x.stride);
        UNROLLED for (int64_t column = 0; column < count; column++) sorted[column] = from[first + column * x.stride];
      }
    }
  }

  void list_taps(int32_t* offsets) const {
    for (int64_t y = 0; y < layer.y.taps; y++)
      for (int64_t x = 0; x < layer.x.taps; x++)
        for (int64_t channel = 0; channel < layer.inputs; channel++)
          *offsets++ = y * row_size + (channel * across + x % across) * line + x / across;
  }

  template <int kOutputs, int kVectors>
  void sum_row(const Place& place) const {
    const int64_t vectors = vectors_of(layer.x.output);
    int64_t vector = 0;
    for (; vector + kVectors <= vectors; vector += kVectors) sum<kOutputs, kVectors>(place, vector);
    for (; vector < vectors; vector += 2) sum<kOutputs, 2>(place, vector);
  }

  template <int kOutputs, int kVectors>
  __attribute__((noinline)) void sum(const Place& place, int64_t vector) const {
    const float* bias = reinterpret_cast<const float*>(layer.bias) + place.channel;
    const float* kernel = reinterpret_cast<const float*>(layer.weight) + place.channel * layer.z.taps * taps;
    Vector sums[kOutputs][kVectors];
    UNROLLED for (int o = 0; o < kOutputs; o++) UNROLLED for (int k = 0; k < kVectors; k++) sums[o][k] = broadcast(bias[o]);
    for (int64_t slice = 0; slice < layer.z.taps; slice++) {
      const int64_t z = place.z + slice - layer.z.padding;
      if (z < 0 || z >= layer.z.input) continue;
      const float* inputs = place.inputs + z * rows * row_size + vector * kLanes;
      const float* weight = kernel + slice * taps * kGroup;
      const int32_t *offset = place.offsets, *end = offset + taps;
      do {
        Vector values[kVectors];
        UNROLLED for (int k = 0; k < kVectors; k++) values[k] = load(inputs + *offset + k * kLanes, kLanes);
        UNROLLED for (int o = 0; o < kOutputs; o++) {
          const Vector factor = broadcast(weight[o]);
          UNROLLED for (int k = 0; k < kVectors; k++) sums[o][k] += factor * values[k];
        }
        weight += kGroup;
      } while (++offset < end);
    }

    const int64_t width = layer.x.output, plane = layer.z.output * layer.y.output * width;
    const Vector lowest = broadcast(layer.activation == kRelu ? 0.f : -__builtin_inff());
    float* output = layer.output + place.first_output + vector * kLanes;
    UNROLLED for (int k = 0; k < kVectors; k++) {
      const int lanes = lanes_of(width, vector + k);
      if (lanes <= 0) continue;
      UNROLLED for (int o = 0; o < kOutputs; o++)
        store(output + o * plane + k * kLanes, sums[o][k] < lowest ? lowest : sums[o][k], lanes);
    }
  }

  const Layer& layer;
  const int64_t down, across;  // the strides within the copy
  const int64_t rows, line, row_size;
  const int64_t taps;  // of one slice, over all inputs
};

}  // namespace supcore::planar
