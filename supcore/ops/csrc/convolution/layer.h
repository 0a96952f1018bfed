// What all methods of convolution share: their arguments, and the last step from a sum to the output.
#pragma once

#include "vectors.h"

namespace supcore {

// supcore/ops/convolution_kernels.py has the same numbers and structures.
enum Method : int64_t { kWinograd, kDirect, kFewOutputs, kPlanar };
enum Activation : int64_t { kIdentity, kRelu, kLeakyRelu, kElu };

struct Axis {
  int64_t input, output;  // lengths
  int64_t taps, stride, padding, dilation;
};

// An image is a volume of depth 1.
struct Shape {
  Method method;
  int64_t is_transposed;
  int64_t batch, inputs, outputs;  // the last two are channels
  Axis z, y, x;
};

// output = activation(convolution(input, weight) + bias + shortcut). Tensors are dense, with the channels last
// unless the method is planar.
struct Layer : Shape {
  const float* input;
  const Vector* weight;   // in the order that the method reads it
  const Vector* bias;     // filled up with zeros
  const float* shortcut;  // or null
  float* output;
  Signs* signs;  // or null; for each pixel and vector of channels, which outputs are positive
  Activation activation;
  float slope;  // of a leaky ReLU
};

// The weights of this many vectors of output channels, a panel, lie side by side. Zeros fill up the last panel.
constexpr int kPanel = 2;

// Writes one vector of channels of the output. It copies what it needs, since the compiler would otherwise read the
// layer again after every store.
class Writer {
 public:
  INLINE Writer(const Layer& layer, int64_t vector)
      : bias(layer.bias[vector]),
        shortcut(layer.shortcut ? layer.shortcut + vector * kLanes : nullptr),
        output(layer.output + vector * kLanes),
        signs(layer.signs ? layer.signs + vector : nullptr),
        channels(layer.outputs),
        vectors(vectors_of(layer.outputs)),
        lanes(lanes_of(layer.outputs, vector)),
        activation(layer.activation),
        slope(layer.slope) {}

  INLINE void expect(int64_t pixel) const {
    fetch_ahead(output + pixel * channels);
    if (shortcut) fetch_ahead(shortcut + pixel * channels);
  }

  INLINE void write(int64_t pixel, Vector sum) const {
    sum += bias;
    if (shortcut) sum += load(shortcut + pixel * channels, lanes);
    if (signs) signs[pixel * vectors] = are_positive(sum);
    // NaN stays NaN in all three.
    if (activation == kRelu) sum = sum < 0.f ? Vector{} : sum;
    else if (activation == kElu) sum = sum < 0.f ? exp_minus_one(sum) : sum;
    else if (activation == kLeakyRelu) sum = sum < 0.f ? sum * slope : sum;
    store(output + pixel * channels, sum, lanes);
  }

 private:
  const Vector bias;
  const float* const shortcut;
  float* const output;
  Signs* const signs;
  const int64_t channels, vectors;
  const int lanes;
  const Activation activation;
  const float slope;
};

}  // namespace supcore
