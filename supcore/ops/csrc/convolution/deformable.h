// Modulated deformable convolutions of images, straight from the output of their offset convolution.
//
// The samples of a few pixels are gathered into the cache, where they are the input of a direct 1×1 convolution. The
// gradient goes the other way, and a thread takes a whole group of channels, since samples may lie anywhere.
#pragma once

#include "direct.h"

namespace supcore::deformable {

constexpr int64_t kBlock = 48;  // pixels that are convolved at a time

// For each output pixel: a pair (dy, dx) for each group and tap, and then as many logits of masks.
struct Maps {
  const float* values;
  int64_t groups;  // of input channels
  float gain;      // the factor of all values
};

// The four pixels around a position, row by row, and its distance from the first one.
struct Place {
  const float* corners[4];
  float down, right;

  INLINE void weigh(float factor, float (&weights)[4]) const {
    const float lower = factor * down, upper = factor - lower;
    weights[0] = upper - upper * right, weights[1] = upper * right;
    weights[2] = lower - lower * right, weights[3] = lower * right;
  }
};

// A 1×1 convolution of a row of pixels.
INLINE Shape pointwise(int64_t pixels, int64_t inputs, int64_t outputs) {
  constexpr Axis kOne{1, 1, 1, 1, 0, 1};
  return {kDirect, false, 1, inputs, outputs, kOne, kOne, {pixels, pixels, 1, 1, 0, 1}};
}

// Calls body(first channel, lanes) for the vectors of some channels.
template <typename Body>
INLINE void for_each_vector(int64_t channels, const Body& body) {
  int64_t channel = 0;
  for (; channel + kLanes <= channels; channel += kLanes) body(channel, kLanes);
  if (channel < channels) body(channel, channels - channel);
}

class Sampler {
 public:
  // Vectors of memory that a thread needs: zeros, the masks of a pixel, the samples, and for their convolution.
  static int64_t memory(const Layer& layer) {
    const int64_t taps = layer.y.taps * layer.x.taps, per_pixel = taps * layer.inputs;
    return vectors_of(per_pixel) + vectors_of(taps) + vectors_of(kBlock * per_pixel) +
           direct::Row::memory(pointwise(kBlock, per_pixel + layer.outputs, 1));
  }

  Sampler(const Layer& layer, const Maps& maps, Vector* memory)
      : layer(layer),
        maps(maps),
        taps(layer.y.taps * layer.x.taps),
        size(layer.inputs / maps.groups),
        zeros(memory),
        masks(zeros + vectors_of(taps * layer.inputs)),
        samples(reinterpret_cast<float*>(masks + vectors_of(taps))),
        rest(masks + vectors_of(taps) + vectors_of(kBlock * taps * layer.inputs)) {
    for (int64_t vector = 0; vector < vectors_of(taps * layer.inputs); vector++) memory[vector] = Vector{};
  }

  // One row of the output, counted through the batch.
  void convolve(int64_t row) const {
    const int64_t channels = layer.inputs;
    for (int64_t first = 0; first < layer.x.output; first += kBlock) {
      const int64_t count = smaller(kBlock, layer.x.output - first);
      for (int64_t p = 0; p < count; p++) {
        for (int64_t group = 0; group < maps.groups; group++) {
          float* const of_pixel = samples + p * taps * channels + group * size;
          for_each_tap(row, first + p, group, [&](int64_t tap, const Place& place, float mask) INLINED {
            float weights[4];
            place.weigh(mask, weights);
            for_each_vector(size, [&](int64_t channel, int lanes) INLINED {
              Vector sum = weights[0] * load(place.corners[0] + channel, lanes);
              UNROLLED for (int k = 1; k < 4; k++) sum += weights[k] * load(place.corners[k] + channel, lanes);
              store(of_pixel + tap * channels + channel, sum, lanes);
            });
          });
        }
      }
      const int64_t written = (row * layer.x.output + first) * layer.outputs;
      const float* shortcut = layer.shortcut ? layer.shortcut + written : nullptr;
      const Layer block{pointwise(count, taps * channels, layer.outputs), samples, layer.weight, layer.bias, shortcut,
                        layer.output + written, nullptr, layer.activation, layer.slope};
      direct::Row(block, 0, rest).convolve();
    }
  }

  // For one image and group, adds to the gradient of the input, and writes that of the maps. Here, the layer's weight is
  // one for each group, from the outputs to taps × channels of the group.
  void differentiate(int64_t image, int64_t group, const float* gradient, float* of_input, float* of_maps) const {
    const int64_t per_pixel = taps * size, all_taps = maps.groups * taps;
    const Vector* weight = layer.weight + group * divided_up(vectors_of(per_pixel), kPanel) * kPanel * layer.outputs;
    for (int64_t row = image * layer.y.output; row < (image + 1) * layer.y.output; row++) {
      for (int64_t first = 0; first < layer.x.output; first += kBlock) {
        const int64_t count = smaller(kBlock, layer.x.output - first), pixel = row * layer.x.output + first;
        const Layer block{pointwise(count, layer.outputs, per_pixel), gradient + pixel * layer.outputs, weight, zeros,
                          nullptr, samples, nullptr, kIdentity, 0};
        direct::Row(block, 0, rest).convolve();

        for (int64_t p = 0; p < count; p++) {
          float* const of_pixel = of_maps + (pixel + p) * 3 * all_taps;
          for_each_tap(row, first + p, group, [&](int64_t tap, const Place& place, float mask) INLINED {
            const Four dots = maps.gain * mask * spread(place, mask, samples + p * per_pixel + tap * size, of_input);
            const float upper = dots[0] + place.right * (dots[1] - dots[0]);
            const float lower = dots[2] + place.right * (dots[3] - dots[2]);
            const int64_t index = group * taps + tap;
            of_pixel[2 * index] = lower - upper;
            of_pixel[2 * index + 1] = (1 - place.down) * (dots[1] - dots[0]) + place.down * (dots[3] - dots[2]);
            of_pixel[2 * all_taps + index] = (upper + place.down * (lower - upper)) * (1 - mask / 2);
          });
        }
      }
    }
  }

 private:
  // Adds the gradient of a masked sample to that of its corners. Returns its product with each of them.
  INLINE Four spread(const Place& place, float mask, const float* gradient, float* of_input) const {
    float weights[4];
    place.weigh(mask, weights);
    Vector dots[4];
    const int64_t channels = size;
    const float *const input = layer.input, *const none = outside();
    UNROLLED for (int k = 0; k < 4; k++) {
      const float* const corner = place.corners[k];
      Vector dot{};
      if (corner != none) {
        float* const sum = of_input + (corner - input);
        const Vector weight = broadcast(weights[k]);
        for_each_vector(channels, [&](int64_t channel, int lanes) INLINED {
          const Vector values = load(gradient + channel, lanes);
          dot += values * load(corner + channel, lanes);
          store(sum + channel, load(sum + channel, lanes) + weight * values, lanes);
        });
      }
      dots[k] = dot;
    }
    return sums_of_lanes(dots);
  }

  // Calls body(tap, place, mask) for the taps of one group at one pixel of the output.
  template <typename Body>
  INLINE void for_each_tap(int64_t row, int64_t column, int64_t group, const Body& body) const {
    // Copies, which the compiler need not read again after every store.
    const Axis y = layer.y, x = layer.x;
    const int64_t channels = layer.inputs;
    const float gain = maps.gain;

    const float* of_pixel = maps.values + (row * x.output + column) * 3 * maps.groups * taps;
    const float *offsets = of_pixel + 2 * group * taps, *logits = of_pixel + (2 * maps.groups + group) * taps;
    for_each_vector(taps, [&](int64_t tap, int lanes) INLINED {
      masks[tap / kLanes] = twice_sigmoid(gain * load(logits + tap, lanes));
    });

    const float* image = layer.input + row / y.output * y.input * x.input * channels + group * size;
    const int64_t top = row % y.output * y.stride - y.padding, left = column * x.stride - x.padding;
    for (int64_t i = 0, tap = 0; i < y.taps; i++) {
      for (int64_t j = 0; j < x.taps; j++, tap++) {
        const float down = top + i * y.dilation + gain * offsets[2 * tap];
        const float right = left + j * x.dilation + gain * offsets[2 * tap + 1];
        body(tap, locate(image, y.input, x.input, channels, down, right), reinterpret_cast<const float*>(masks)[tap]);
      }
    }
  }

  // Corners outside the image are zero, and a position that is not a number stays one.
  INLINE Place locate(const float* image, int64_t height, int64_t width, int64_t channels, float y, float x) const {
    if (y >= 0 && y < height - 1 && x >= 0 && x < width - 1) {
      const int64_t top = y, left = x;
      const float *upper = image + (top * width + left) * channels, *lower = upper + width * channels;
      return {{upper, upper + channels, lower, lower + channels}, y - top, x - left};
    }
    Place place{{outside(), outside(), outside(), outside()}, y == y ? 0 : y, x == x ? 0 : x};
    if (!(y > -1 && y < height && x > -1 && x < width)) return place;
    const int64_t top = int64_t(y) - (y < 0), left = int64_t(x) - (x < 0);
    place.down = y - top, place.right = x - left;
    UNROLLED for (int k = 0; k < 4; k++) {
      const int64_t r = top + k / 2, c = left + k % 2;
      if (r >= 0 && r < height && c >= 0 && c < width) place.corners[k] = image + (r * width + c) * channels;
    }
    return place;
  }

  static INLINE Vector twice_sigmoid(Vector logits) {
    const Vector negative = logits > 0.f ? -logits : logits;
    const Vector power = exponential(negative < -80.f ? broadcast(-80.f) : negative);
    return 2.f * (logits > 0.f ? broadcast(1.f) : power) / (1.f + power);
  }

  INLINE const float* outside() const { return reinterpret_cast<const float*>(zeros); }

  const Layer& layer;
  const Maps maps;
  const int64_t taps, size;  // of the kernel; channels of a group
  Vector *const zeros, *const masks;
  float* const samples;  // pixels × taps × channels, or their gradient in one group
  Vector* const rest;
};

}  // namespace supcore::deformable
