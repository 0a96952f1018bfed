// The soft-argmin that follows the last convolution of a cost volume, and its gradient.
//
// The logits are enlarged along the disparities and the rows, by linear interpolation. The lanes of a vector are
// neighboring columns, and a thread takes a whole strip of them, so no two threads add to the same gradient.
#pragma once

#include "vectors.h"

namespace supcore::soft_argmin {

// Smaller logits, relative to the largest one, do not change any sum.
constexpr float kSmallestLogit = -60.f;

// Linear interpolation along one axis: fine value i lies `share[i]` of the way from coarse value `lower[i]` to the next.
struct Interpolation {
  int64_t coarse, fine;
  const int64_t* lower;
  const float* share;

  INLINE int64_t upper(int64_t i) const { return smaller(lower[i] + 1, coarse - 1); }
};

// Logits of batch × depths.coarse × rows.coarse × columns, for disparities of batch × rows.fine × columns.
struct Volume {
  int64_t batch, columns;
  Interpolation depths, rows;
  const float* logits;
};

// One vector of columns of one image.
class Strip {
 public:
  static int64_t all_strips(const Volume& volume) { return volume.batch * vectors_of(volume.columns); }
  static int64_t memory(const Volume& volume) {
    return 2 * (volume.rows.coarse + 1) * volume.depths.coarse + volume.depths.fine;
  }

  Strip(const Volume& volume, int64_t number, Vector* memory)
      : depths(volume.depths),
        rows(volume.rows),
        columns(volume.columns),
        image(number / vectors_of(columns)),
        first_column(number % vectors_of(columns) * kLanes),
        lanes(smaller(kLanes, columns - first_column)),
        strip(memory),
        strip_gradient(strip + rows.coarse * depths.coarse),
        row_logits(strip_gradient + rows.coarse * depths.coarse),
        row_gradient(row_logits + depths.coarse),
        weights(row_gradient + depths.coarse) {
    for (int64_t depth = 0; depth < depths.coarse; depth++)
      for (int64_t row = 0; row < rows.coarse; row++)
        strip[row * depths.coarse + depth] = load(volume.logits + in_volume(depth, row), lanes);
  }

  void regress(float* disparities) {
    for (int64_t row = 0; row < rows.fine; row++) store(disparities + in_map(row), softmax(row).mean, lanes);
  }

  // The gradient of an enlarged logit with the softmax p and the candidate d is p (d - disparity).
  void differentiate(const float* disparity_gradient, float* logit_gradient) {
    for (int64_t cell = 0; cell < rows.coarse * depths.coarse; cell++) strip_gradient[cell] = Vector{};
    for (int64_t row = 0; row < rows.fine; row++) {
      const auto [total, mean] = softmax(row);
      const Vector factor = load(disparity_gradient + in_map(row), lanes) / total;

      // Back from the fine disparities to the coarse ones.
      for (int64_t depth = 0; depth < depths.coarse; depth++) row_gradient[depth] = Vector{};
      for (int64_t candidate = 0; candidate < depths.fine; candidate++) {
        const Vector gradient = weights[candidate] * (static_cast<float>(candidate) - mean);
        row_gradient[depths.lower[candidate]] += gradient * (1.f - depths.share[candidate]);
        row_gradient[depths.upper(candidate)] += gradient * depths.share[candidate];
      }

      // Back from this row to the two that it lies between.
      Vector* above = strip_gradient + rows.lower[row] * depths.coarse;
      Vector* below = strip_gradient + rows.upper(row) * depths.coarse;
      for (int64_t depth = 0; depth < depths.coarse; depth++) {
        above[depth] += row_gradient[depth] * (factor * (1.f - rows.share[row]));
        below[depth] += row_gradient[depth] * (factor * rows.share[row]);
      }
    }
    for (int64_t depth = 0; depth < depths.coarse; depth++)
      for (int64_t row = 0; row < rows.coarse; row++)
        store(logit_gradient + in_volume(depth, row), strip_gradient[row * depths.coarse + depth], lanes);
  }

 private:
  struct Softmax {
    Vector total, mean;  // the sum of the weights, and the mean candidate under them
  };

  // Fills `weights` with the softmax of a fine row, before it is divided by its sum.
  INLINE Softmax softmax(int64_t row) {
    const Vector* above = strip + rows.lower[row] * depths.coarse;
    const Vector* below = strip + rows.upper(row) * depths.coarse;
    for (int64_t depth = 0; depth < depths.coarse; depth++)
      row_logits[depth] = between(above[depth], below[depth], rows.share[row]);

    Vector largest = broadcast(-__builtin_inff());
    for (int64_t candidate = 0; candidate < depths.fine; candidate++) {
      const Vector lower = row_logits[depths.lower[candidate]], upper = row_logits[depths.upper(candidate)];
      const Vector logit = between(lower, upper, depths.share[candidate]);
      weights[candidate] = logit;
      largest = largest > logit ? largest : logit;
    }

    Vector total{}, weighted{};
    for (int64_t candidate = 0; candidate < depths.fine; candidate++) {
      const Vector logit = weights[candidate] - largest;
      const Vector weight = exponential(logit < kSmallestLogit ? broadcast(kSmallestLogit) : logit);
      weights[candidate] = weight;
      total += weight;
      weighted += weight * static_cast<float>(candidate);
    }
    return {total, weighted / total};
  }

  static INLINE Vector between(Vector from, Vector to, float share) { return from * (1.f - share) + to * share; }

  int64_t in_volume(int64_t depth, int64_t row) const {
    return ((image * depths.coarse + depth) * rows.coarse + row) * columns + first_column;
  }
  int64_t in_map(int64_t row) const { return (image * rows.fine + row) * columns + first_column; }

  const Interpolation depths, rows;
  const int64_t columns, image, first_column;
  const int lanes;
  Vector* const strip;  // coarse rows × coarse disparities, which would lie far apart in the volume
  Vector* const strip_gradient;
  Vector* const row_logits;  // of one fine row, at the coarse disparities
  Vector* const row_gradient;
  Vector* const weights;  // of one fine row, at the fine disparities
};

}  // namespace supcore::soft_argmin
