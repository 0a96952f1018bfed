// L1 distances between left features and gathered or interpolated right ones, which are the cells of a cost volume.
#pragma once

#include "vectors.h"

namespace supcore {

// Cell i compares the row own[i] of `left` with the point share[i] of the way from the row lower[i] of `right` to the
// row upper[i]. A cell that names a row which does not exist is NaN.
struct Cells {
  int64_t count, channels, left_rows, right_rows;
  const float *left, *right;
  const float* share;  // or null for 0
  const int32_t *own, *lower, *upper;

  INLINE bool exists(int64_t i) const {
    return uint32_t(own[i]) < left_rows && uint32_t(lower[i]) < right_rows && uint32_t(upper[i]) < right_rows;
  }

  // Left minus right in some channels of a cell, and how the right side grows with the share.
  INLINE Vector difference(int64_t i, int64_t channel, int lanes, Vector& slope) const {
    const Vector first = load(right + lower[i] * channels + channel, lanes);
    slope = share ? load(right + upper[i] * channels + channel, lanes) - first : Vector{};
    return load(left + own[i] * channels + channel, lanes) - (share ? first + slope * share[i] : first);
  }

  INLINE void measure(int64_t begin, int64_t end, float* distances) const {
    for (int64_t i = begin; i < end; i++) {
      if (!exists(i)) {
        distances[i] = __builtin_nanf("");
        continue;
      }
      Vector sum{}, slope;
      for (int64_t channel = 0; channel < channels; channel += kLanes) {
        const Vector values = difference(i, channel, smaller(kLanes, channels - channel), slope);
        sum += values < 0.f ? -values : values;
      }
      distances[i] = sum_of_lanes(sum);
    }
  }

  // Adds to gradients that start at zero, whose rows are filled up to whole vectors. Each of the parts goes through all
  // cells, but adds to its own rows only, so every sum has the same order with any number of threads.
  INLINE void differentiate(int64_t part, int64_t parts, const float* gradient, Vector* of_left, Vector* of_right,
                            float* of_share) const {
    const int64_t vectors = vectors_of(channels);
    const uint32_t lefts = divided_up(left_rows, parts), rights = divided_up(right_rows, parts);
    for (int64_t i = 0; i < count; i++) {
      if (gradient[i] == 0 || !exists(i)) continue;  // behind a minimum, most cells have no gradient
      const bool has_own = uint32_t(own[i] - part * lefts) < lefts;
      const bool has_lower = uint32_t(lower[i] - part * rights) < rights;
      const bool has_upper = share && uint32_t(upper[i] - part * rights) < rights;
      if (!has_own && !has_lower && !has_upper) continue;
      const Vector size = broadcast(gradient[i]);
      const float way = share ? share[i] : 0.f;
      Vector along{}, slope;
      for (int64_t vector = 0; vector < vectors; vector++) {
        const Vector values = difference(i, vector * kLanes, lanes_of(channels, vector), slope);
        const Vector signed_size = values > 0.f ? size : values < 0.f ? -size : Vector{};
        if (has_own) of_left[own[i] * vectors + vector] += signed_size;
        if (has_lower) of_right[lower[i] * vectors + vector] -= signed_size * (1.f - way);
        if (has_upper) of_right[upper[i] * vectors + vector] -= signed_size * way;
        along -= signed_size * slope;
      }
      if (share && has_own) of_share[i] = sum_of_lanes(along);
    }
  }
};

}  // namespace supcore
