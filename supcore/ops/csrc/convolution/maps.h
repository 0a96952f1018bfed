// Operations on maps of a few channels, which take much of the time of the smallest networks.
#pragma once

#include <cstring>

#include "soft_argmin.h"

namespace supcore::maps {

using soft_argmin::Interpolation;

// Bilinear interpolation of one plane: along the rows into `wide`, of rows.coarse × columns.fine, and then across them.
inline void enlarge(const Interpolation rows, const Interpolation columns, const float* coarse, float* wide, float* fine) {
  const int64_t width = columns.fine;
  for (int64_t y = 0; y < rows.coarse; y++, coarse += columns.coarse)
    for (int64_t x = 0; x < width; x++)
      wide[y * width + x] = coarse[columns.lower[x]] * (1.f - columns.share[x]) + coarse[columns.upper(x)] * columns.share[x];
  for (int64_t y = 0; y < rows.fine; y++, fine += width) {
    const float *above = wide + rows.lower[y] * width, *below = wide + rows.upper(y) * width, share = rows.share[y];
    for (int64_t x = 0; x < width; x += kLanes) {
      const int lanes = smaller(kLanes, width - x);
      store(fine + x, load(above + x, lanes) * (1.f - share) + load(below + x, lanes) * share, lanes);
    }
  }
}

// The adjoint of `enlarge`.
inline void collect(const Interpolation rows, const Interpolation columns, const float* fine, float* wide, float* coarse) {
  const int64_t width = columns.fine;
  std::memset(wide, 0, rows.coarse * width * sizeof(float));
  std::memset(coarse, 0, rows.coarse * columns.coarse * sizeof(float));
  for (int64_t y = 0; y < rows.fine; y++, fine += width) {
    float *above = wide + rows.lower[y] * width, *below = wide + rows.upper(y) * width;
    for (int64_t x = 0; x < width; x += kLanes) {
      const int lanes = smaller(kLanes, width - x);
      const Vector values = load(fine + x, lanes);
      store(above + x, load(above + x, lanes) + values * (1.f - rows.share[y]), lanes);
      store(below + x, load(below + x, lanes) + values * rows.share[y], lanes);
    }
  }
  for (int64_t y = 0; y < rows.coarse; y++, coarse += columns.coarse, wide += width) {
    for (int64_t x = 0; x < width; x++) {
      coarse[columns.lower[x]] += wide[x] * (1.f - columns.share[x]);
      coarse[columns.upper(x)] += wide[x] * columns.share[x];
    }
  }
}

// Spatial propagation from left to right, in one vector of channels of one image: P = X + Σ g_i (P_i - X), over the three
// neighbors P_i in the column before. The g_i are the gates divided by the sum of their sizes. Features are
// height × width × channels, and gates height × width × 3 × channels.
struct Propagation {
  int64_t height, width, channels;
  int lanes;
  const float *features, *gates;

  void forward(float* result) const {
    for (int64_t x = 0; x < width; x++) {
      for (int64_t y = 0; y < height; y++) {
        const Vector own = load(features + at(y, x), lanes);
        Vector change{};
        for (int i = 0; i < 3; i++)
          if (has_neighbor(y, x, i)) change += gate(y, x, i) * (load(result + at(y + i - 1, x - 1), lanes) - own);
        store(result + at(y, x), own + change / total(y, x), lanes);
      }
    }
  }

  // `gradient` is that of the result, and becomes that of the features.
  void backward(const float* result, float* gradient, float* of_gates) const {
    for (int64_t x = width - 1; x >= 0; x--) {
      for (int64_t y = 0; y < height; y++) {
        const Vector own = load(features + at(y, x), lanes), change = load(result + at(y, x), lanes) - own;
        Vector of_own = load(gradient + at(y, x), lanes);
        const Vector scaled = of_own / total(y, x);
        for (int i = 0; i < 3; i++) {
          const Vector weight = gate(y, x, i);
          Vector slope = weight > 0.f ? -change : weight < 0.f ? change : Vector{};  // through the sum of the sizes
          if (has_neighbor(y, x, i)) {
            const int64_t neighbor = at(y + i - 1, x - 1);
            slope += load(result + neighbor, lanes) - own;
            store(gradient + neighbor, load(gradient + neighbor, lanes) + scaled * weight, lanes);
            of_own -= scaled * weight;
          }
          store(of_gates + 3 * at(y, x) + i * channels, scaled * slope, lanes);
        }
        store(gradient + at(y, x), of_own, lanes);
      }
    }
  }

  INLINE int64_t at(int64_t y, int64_t x) const { return (y * width + x) * channels; }
  INLINE bool has_neighbor(int64_t y, int64_t x, int i) const { return x > 0 && uint64_t(y + i - 1) < uint64_t(height); }
  INLINE Vector gate(int64_t y, int64_t x, int i) const { return load(gates + 3 * at(y, x) + i * channels, lanes); }
  INLINE Vector total(int64_t y, int64_t x) const {
    Vector sum{};
    UNROLLED for (int i = 0; i < 3; i++) sum += gate(y, x, i) < 0.f ? -gate(y, x, i) : gate(y, x, i);
    return sum + 1e-8f;
  }
};

}  // namespace supcore::maps
