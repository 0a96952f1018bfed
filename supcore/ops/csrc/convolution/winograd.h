// Convolutions of 3×3 and 3×3×3 with stride 1 by Winograd's minimal filtering F(4, 3) along every axis.
//
// The names are those of Lavin and Gray, "Fast Algorithms for Convolutional Neural Networks", CVPR 2016, section 4. A
// tile d of 6×6 inputs and a kernel g give 4×4 outputs
//
//     Y = Aᵀ [U ⊙ V] A,  with  U = G g Gᵀ  and  V = Bᵀ d B:
//
// 36 products in place of 144. Summed over the input channels, each of the 36 positions is a product of matrices,
// M = V U, of tiles × inputs and inputs × outputs. In a volume, the same is nested along the depth: 216 products in
// place of 1728. U comes from Python, as positions × panels × inputs × channels of a panel.
//
// A thread takes a block of tiles through all steps, so that V and M stay in its cache. No sum depends on the blocks.
#pragma once

#include "layer.h"

namespace supcore::winograd {

constexpr int kIn = 6, kOut = 4;  // sides of a tile
constexpr int kPositions = kIn * kIn;
constexpr int kTiles = kRegisters == 32 ? 12 : 6;  // whose sums for one panel fill the registers
constexpr int kWeightsAhead = 64, kPixelsAhead = 8;  // distances at which memory is fetched, in vectors and pixels

// The polynomials are evaluated at 0, ±a, ±b and infinity. The paper has a = 1 and b = 2, which round worse.
constexpr float a = 0.625f, b = 1.5f;

// v = Bᵀ d along one axis; the steps are the distances between neighbors.
INLINE void transform_input(const Vector* d, int64_t d_step, Vector* v, int64_t v_step) {
  const Vector d0 = d[0], d1 = d[d_step], d2 = d[2 * d_step];
  const Vector d3 = d[3 * d_step], d4 = d[4 * d_step], d5 = d[5 * d_step];
  const Vector even_a = d4 - b * b * d2, odd_a = d3 - b * b * d1;
  const Vector even_b = d4 - a * a * d2, odd_b = d3 - a * a * d1;
  v[0] = even_a - a * a * (d2 - b * b * d0);
  v[v_step] = even_a + a * odd_a;
  v[2 * v_step] = even_a - a * odd_a;
  v[3 * v_step] = even_b + b * odd_b;
  v[4 * v_step] = even_b - b * odd_b;
  v[5 * v_step] = (d5 - b * b * d3) - a * a * odd_a;
}

// y = Aᵀ m along one axis.
INLINE void transform_output(const Vector* m, int64_t m_step, Vector* y, int64_t y_step) {
  const Vector even_a = m[m_step] + m[2 * m_step], odd_a = m[m_step] - m[2 * m_step];
  const Vector even_b = m[3 * m_step] + m[4 * m_step], odd_b = m[3 * m_step] - m[4 * m_step];
  const Vector at_zero = m[0], at_infinity = m[5 * m_step];
  y[0] = at_zero + even_a + even_b;
  y[y_step] = a * odd_a + b * odd_b;
  y[2 * y_step] = a * a * even_a + b * b * even_b;
  y[3 * y_step] = at_infinity + a * a * a * odd_a + b * b * b * odd_b;
}

// With a dilation of n, an axis consists of n interleaved ones, each with its own tiles.
INLINE int64_t tiles_along(const Axis& axis) { return axis.dilation * divided_up(axis.output, kOut * axis.dilation); }
INLINE int64_t first_output(const Axis& axis, int64_t tile) {
  return tile / axis.dilation * kOut * axis.dilation + tile % axis.dilation;
}

struct Tile {
  int64_t image, top, left;  // of its first output
};

// The work on one block of tiles. A matrix of V or M is stored as vectors of channels × tiles.
class Block {
 public:
  static constexpr int kMostTiles = 24;

  static int64_t all_tiles(const Shape& shape) { return shape.batch * tiles_along(shape.y) * tiles_along(shape.x); }

  // Small blocks stay in the cache. But every block reads all weights, so larger ones pay where these are many.
  static int64_t tiles_in_block(const Shape& shape, int threads) {
    const int64_t tiles = shape.inputs * shape.outputs > 128 * 128 ? kMostTiles : kMostTiles / 2;
    return smaller(tiles, kTiles * divided_up(all_tiles(shape), kTiles * threads));
  }

  // Vectors of memory that a block needs.
  static int64_t memory(const Shape& shape, int64_t tiles) {
    const int64_t v = matrix_size(shape.inputs, tiles), m = matrix_size(shape.outputs, tiles);
    return shape.z.taps == 1 ? kPositions * (v + m) : kPositions * (kIn * v + kOut * m) + kIn * (v + m);
  }

  Block(const Layer& layer, int64_t first, int64_t count, Vector* memory)
      : layer(layer),
        count(count),
        rows(kTiles * divided_up(count, kTiles)),
        v_size(matrix_size(layer.inputs, rows)),
        m_size(matrix_size(layer.outputs, rows)),
        u_size(divided_up(vectors_of(layer.outputs), kPanel) * layer.inputs * kPanel),
        V(memory) {
    const int64_t across = tiles_along(layer.x), down = tiles_along(layer.y);
    for (int64_t t = 0; t < count; t++) {
      const int64_t row = (first + t) / across, column = (first + t) % across;
      tiles[t] = {row / down, first_output(layer.y, row % down), first_output(layer.x, column)};
    }
  }

  void convolve_images() const {
    Vector* M = V + kPositions * v_size;
    read_slice(0, V);
    for (int position = 0; position < kPositions; position++)
      multiply(V + position * v_size, layer.weight + position * u_size, M + position * m_size);
    write_slice(0, M);
  }

  // Goes through the depth, four slices at a time. V is a ring of six slices, of which two serve twice.
  void convolve_volumes() const {
    const int64_t v_slice = kPositions * v_size, m_slice = kPositions * m_size;
    Vector* M = V + kIn * v_slice;
    Vector* deep_v = M + kOut * m_slice;  // of one position, transformed along the depth, too
    Vector* deep_m = deep_v + kIn * v_size;
    for (int64_t z = 0; z < layer.z.output; z += kOut) {
      const Vector* slices[kIn];
      for (int i = 0; i < kIn; i++) {
        Vector* slice = V + (z + i) % kIn * v_slice;
        if (z == 0 || i >= kIn - kOut) read_slice(z + i - layer.z.padding, slice);
        slices[i] = slice;
      }
      for (int position = 0; position < kPositions; position++) {
        for (int64_t n = 0, end = v_size - 1; n < end; n++) {
          Vector d[kIn];
          UNROLLED for (int i = 0; i < kIn; i++) d[i] = slices[i][position * v_size + n];
          transform_input(d, 1, deep_v + n, v_size);
        }
        for (int i = 0; i < kIn; i++)
          multiply(deep_v + i * v_size, layer.weight + (position * kIn + i) * u_size, deep_m + i * m_size);
        for (int64_t n = 0, end = m_size - 1; n < end; n++)
          transform_output(deep_m + n, m_size, M + position * m_size + n, m_slice);
      }
      for (int i = 0; i < kOut && z + i < layer.z.output; i++) write_slice(z + i, M + i * m_slice);
    }
  }

 private:
  // One vector more than it holds, or the matrices of all positions would compete for the same sets of the cache.
  static int64_t matrix_size(int64_t channels, int64_t tiles) { return vectors_of(channels) * tiles + 1; }

  // V = Bᵀ d B of every tile at the depth z. Outside of the input, and in rows without a tile, d is zero.
  void read_slice(int64_t z, Vector* slice) const {
    const Axis y = layer.y, x = layer.x;
    const int64_t channels = layer.inputs, step = v_size;
    const int64_t right = x.dilation * channels, down = y.dilation * x.input * channels;
    for (int64_t t = 0; t < rows; t++) {
      if (t >= count || z < 0 || z >= layer.z.input) {
        for (int64_t vector = 0; vector < vectors_of(channels); vector++)
          for (int position = 0; position < kPositions; position++)
            slice[position * step + vector * rows + t] = Vector{};
        continue;
      }
      const int64_t top = tiles[t].top - y.padding, left = tiles[t].left - x.padding;
      const int64_t corner = (((tiles[t].image * layer.z.input + z) * y.input + top) * x.input + left) * channels;
      const int has_row = inside(y, top), has_column = inside(x, left);
      for (int64_t vector = 0; vector < vectors_of(channels); vector++) {
        const int lanes = lanes_of(channels, vector);
        const float* input = layer.input + corner + vector * kLanes;
        Vector half[kIn][kIn];
        for (int j = 0; j < kIn; j++) {
          Vector d[kIn];
          const int has_value = has_column >> j & 1 ? has_row : 0;
          if (has_value == (1 << kIn) - 1) {
            UNROLLED for (int i = 0; i < kIn; i++) d[i] = load(input + i * down + j * right, lanes);
          } else {
            UNROLLED for (int i = 0; i < kIn; i++)
              d[i] = has_value >> i & 1 ? load(input + i * down + j * right, lanes) : Vector{};
          }
          if (j < kOut) {
            UNROLLED for (int i = 0; i < kIn; i++) fetch_ahead(input + i * down + (j + kPixelsAhead) * right);
          }
          transform_input(d, 1, &half[0][j], kIn);
        }
        for (int i = 0; i < kIn; i++) transform_input(half[i], 1, slice + i * kIn * step + vector * rows + t, step);
      }
    }
  }

  // One bit for each input of a tile along an axis: whether it exists.
  static INLINE int inside(const Axis& axis, int64_t first) {
    int bits = 0;
    UNROLLED for (int i = 0; i < kIn; i++) bits |= (uint64_t(first + i * axis.dilation) < uint64_t(axis.input)) << i;
    return bits;
  }

  // M = V U at one position.
  void multiply(const Vector* v, const Vector* u, Vector* m) const {
    const int64_t vectors = vectors_of(layer.outputs), panel_size = layer.inputs * kPanel;
    for (int64_t vector = 0; vector < vectors; vector += kPanel, u += panel_size) {
      for (int64_t t = 0; t < rows; t += kTiles) {
        if (vector + kPanel <= vectors) multiply_tiles<kPanel>(v + t, u, m + vector * rows + t);
        else multiply_tiles<1>(v + t, u, m + vector * rows + t);
      }
    }
  }

  template <int kVectors>
  INLINE void multiply_tiles(const Vector* v, const Vector* u, Vector* m) const {
    const int64_t channels = layer.inputs, step = rows;
    Vector sums[kVectors][kTiles];
    UNROLLED for (int k = 0; k < kVectors; k++) UNROLLED for (int t = 0; t < kTiles; t++) sums[k][t] = Vector{};
    for (int64_t vector = 0; vector < vectors_of(channels); vector++) {
      const float* values = reinterpret_cast<const float*>(v + vector * step);
      const float* end = values + lanes_of(channels, vector);
      do {
        UNROLLED for (int k = 0; k < kVectors; k += 16 / kLanes) fetch_now(u + k + kWeightsAhead);
        UNROLLED for (int t = 0; t < kTiles; t++) {
          const Vector value = broadcast(values[t * kLanes]);
          UNROLLED for (int k = 0; k < kVectors; k++) sums[k][t] += value * u[k];
        }
        u += kPanel;
      } while (++values < end);
    }
    UNROLLED for (int k = 0; k < kVectors; k++) UNROLLED for (int t = 0; t < kTiles; t++) m[k * step + t] = sums[k][t];
  }

  // Y = Aᵀ M A of every tile, into the output at the depth z.
  void write_slice(int64_t z, const Vector* slice) const {
    const Axis y = layer.y, x = layer.x;
    const int64_t step = m_size;
    for (int64_t t = 0; t < count; t++) {
      const auto [image, top, left] = tiles[t];
      const int64_t corner = ((image * layer.z.output + z) * y.output + top) * x.output + left;
      for (int64_t vector = 0; vector < vectors_of(layer.outputs); vector++) {
        const Writer writer(layer, vector);
        Vector half[kOut][kIn];
        for (int j = 0; j < kIn; j++)
          transform_output(slice + j * step + vector * rows + t, kIn * step, &half[0][j], kIn);
        for (int i = 0; i < kOut && top + i * y.dilation < y.output; i++) {
          Vector sums[kOut];
          transform_output(half[i], 1, sums, 1);
          UNROLLED for (int j = 0; j < kOut; j++) {
            const int64_t pixel = corner + i * y.dilation * x.output + j * x.dilation;
            writer.expect(pixel + kPixelsAhead * x.dilation);
            if (left + j * x.dilation < x.output) writer.write(pixel, sums[j]);
          }
        }
      }
    }
  }

  const Layer& layer;
  const int64_t count, rows;             // tiles, and rows of the matrices, which are a multiple of kTiles
  const int64_t v_size, m_size, u_size;  // vectors from the matrix of one position to the next
  Vector* const V;
  Tile tiles[kMostTiles];
};

}  // namespace supcore::winograd
