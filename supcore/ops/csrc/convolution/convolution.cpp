// Convolutions with frozen weights and the operations between them, on the CPU in float32: what Python calls.
//
// No header of PyTorch is needed, so this compiles in seconds. The threads are OpenMP's, as PyTorch's are. Every output
// is summed by one thread in a fixed order, so results do not depend on their number.
#include <sys/mman.h>

#include <cstdlib>

#include "deformable.h"
#include "direct.h"
#include "distances.h"
#include "maps.h"
#include "planar.h"
#include "soft_argmin.h"
#include "winograd.h"

namespace supcore {
namespace {

constexpr int64_t kFewProducts = 3 << 20;  // which take less time than waking a thread

// Memory that a thread keeps from one call to the next, since fresh pages cost more than a small convolution.
struct Scratch {
  Vector* memory = nullptr;
  int64_t size = 0;

  ~Scratch() { std::free(memory); }

  Vector* at_least(int64_t vectors) {
    if (vectors > size) {
      std::free(memory);
      memory = static_cast<Vector*>(std::aligned_alloc(sizeof(Vector), vectors * sizeof(Vector)));
      size = memory ? vectors : 0;
    }
    return memory;
  }
};
thread_local Scratch scratch;

// While this lives, the thread takes numbers below 1e-38 for zero. The gradient of a softmax has many, and a product
// with one takes a hundred times as long.
class FlushToZero {
 public:
  FlushToZero() { set_control_bits(before | kFlushToZero); }
  ~FlushToZero() { set_control_bits(before); }

 private:
  const uint64_t before = control_bits();
};

// Calls work(item, memory) for all items; false if there is not enough memory.
template <typename Work>
bool in_parallel(int64_t items, int64_t vectors, int threads, const Work& work) {
  bool has_memory = true;
#pragma omp parallel num_threads(threads) if (items > 1) reduction(&& : has_memory)
  {
    const FlushToZero flush;
    Vector* memory = scratch.at_least(vectors);
    has_memory = memory || vectors == 0;
#pragma omp for schedule(static) nowait
    for (int64_t item = 0; item < items; item++)
      if (has_memory) work(item, memory);
  }
  return has_memory;
}

// A large tensor is fresh from the system, which maps it page by page at the first write. Ask for pages of 2 MB.
void prefer_huge_pages(float* tensor, int64_t values) {
  constexpr uintptr_t kPage = 2 << 20;
  const uintptr_t begin = (reinterpret_cast<uintptr_t>(tensor) + kPage - 1) / kPage * kPage;
  const uintptr_t end = reinterpret_cast<uintptr_t>(tensor + values) / kPage * kPage;
  if (begin < end) madvise(reinterpret_cast<void*>(begin), end - begin, MADV_HUGEPAGE);
}

}  // namespace

// Raise it, here and in Python, when arguments change: a library in an editable installation outlives its sources.
extern "C" int interface_version() { return 4; }

// See `Layer`. Returns false if there is not enough memory.
extern "C" bool convolve(const Shape* shape, const float* input, const Vector* weight, const Vector* bias,
                         const float* shortcut, float* output, Signs* signs, Activation activation, float slope,
                         int threads) {
  const Layer layer{*shape, input, weight, bias, shortcut, output, signs, activation, slope};
  const int64_t rows = direct::Row::all_rows(layer);
  prefer_huge_pages(output, rows * layer.x.output * layer.outputs);
  if (layer.method == kPlanar) {
    const planar::Band band(layer);
    const int64_t products = rows * layer.x.output * layer.outputs * layer.inputs * layer.z.taps * layer.y.taps * layer.x.taps;
    return in_parallel(planar::Band::all_bands(layer), band.memory(), products < kFewProducts ? 1 : threads,
                       [&](int64_t number, Vector* memory) { band.convolve(number, memory); });
  }
  if (layer.method != kWinograd) {
    return in_parallel(rows, direct::Row::memory(layer), threads,
                       [&](int64_t row, Vector* memory) { direct::Row(layer, row, memory).convolve(); });
  }
  using winograd::Block;
  const int64_t tiles = Block::all_tiles(layer), size = Block::tiles_in_block(layer, threads);
  return in_parallel(divided_up(tiles, size), Block::memory(layer, size), threads, [&](int64_t number, Vector* memory) {
    const Block block(layer, number * size, smaller(size, tiles - number * size), memory);
    layer.z.taps == 1 ? block.convolve_images() : block.convolve_volumes();
  });
}

// The same for a deformable convolution of images, with the weight of the direct method.
extern "C" bool convolve_deformably(const Shape* shape, const deformable::Maps* maps, const float* input,
                                    const Vector* weight, const Vector* bias, const float* shortcut, float* output,
                                    Activation activation, float slope, int threads) {
  using deformable::Sampler;
  const Layer layer{*shape, input, weight, bias, shortcut, output, nullptr, activation, slope};
  const int64_t rows = layer.batch * layer.y.output;
  prefer_huge_pages(output, rows * layer.x.output * layer.outputs);
  return in_parallel(rows, Sampler::memory(layer), threads,
                     [&](int64_t row, Vector* memory) { Sampler(layer, *maps, memory).convolve(row); });
}

// See `Sampler::differentiate`. Returns false if there is not enough memory.
extern "C" bool deformable_gradients(const Shape* shape, const deformable::Maps* maps, const float* input,
                                     const Vector* weight, const float* gradient, float* of_input, float* of_maps,
                                     int threads) {
  using deformable::Sampler;
  const Layer layer{*shape, input, weight, nullptr, nullptr, nullptr, nullptr, kIdentity, 0};
  return in_parallel(layer.batch * maps->groups, Sampler::memory(layer), threads, [&](int64_t item, Vector* memory) {
    Sampler(layer, *maps, memory).differentiate(item / maps->groups, item % maps->groups, gradient, of_input, of_maps);
  });
}

// The gradient before an activation, from that behind it. `saved` is an ELU's output, else the output's signs.
extern "C" void activation_gradient(const float* gradient, const void* saved, float* result, int64_t pixels,
                                    int64_t channels, Activation activation, float slope, int threads) {
  constexpr int64_t kPixels = 256;  // that a thread takes at least
  const int64_t vectors = vectors_of(channels);
  prefer_huge_pages(result, pixels * channels);
  in_parallel(divided_up(pixels, kPixels), 0, threads, [=](int64_t item, Vector*) {
    for (int64_t pixel = item * kPixels; pixel < smaller(pixels, (item + 1) * kPixels); pixel++) {
      for (int64_t vector = 0; vector < vectors; vector++) {
        const int64_t first = pixel * channels + vector * kLanes;
        const int lanes = lanes_of(channels, vector);
        Vector values = load(gradient + first, lanes);
        if (activation == kElu) {
          const Vector output = load(static_cast<const float*>(saved) + first, lanes);
          values = output <= 0.f ? values * (output + 1.f) : values;
        } else {
          const Signs signs = static_cast<const Signs*>(saved)[pixel * vectors + vector];
          values = where(signs, values, activation == kRelu ? Vector{} : values * slope);
        }
        store(result + first, values, lanes);
      }
    }
  });
}

// The disparities of a `Volume`. Returns false if there is not enough memory.
extern "C" bool regress(const soft_argmin::Volume* volume, float* disparities, int threads) {
  using soft_argmin::Strip;
  return in_parallel(Strip::all_strips(*volume), Strip::memory(*volume), threads,
                     [&](int64_t number, Vector* memory) { Strip(*volume, number, memory).regress(disparities); });
}

// The gradient of its logits, from that of the disparities. Returns false if there is not enough memory.
extern "C" bool regression_gradient(const soft_argmin::Volume* volume, const float* gradient, float* result,
                                    int threads) {
  using soft_argmin::Strip;
  return in_parallel(Strip::all_strips(*volume), Strip::memory(*volume), threads, [&](int64_t number, Vector* memory) {
    Strip(*volume, number, memory).differentiate(gradient, result);
  });
}

// The distance of each of the `Cells`.
extern "C" void distances(const Cells* given, float* result, int threads) {
  constexpr int64_t kCells = 1 << 14;  // that a thread takes at least
  in_parallel(divided_up(given->count, kCells), 0, threads, [=](int64_t item, Vector*) {
    const Cells cells = *given;
    cells.measure(item * kCells, smaller(cells.count, (item + 1) * kCells), result);
  });
}

// See `Cells::differentiate`.
extern "C" void distance_gradients(const Cells* given, const float* gradient, Vector* of_left, Vector* of_right,
                                   float* of_share, int threads) {
  in_parallel(threads, 0, threads, [=](int64_t part, Vector*) {
    const Cells cells = *given;
    cells.differentiate(part, threads, gradient, of_left, of_right, of_share);
  });
}

// From coarse planes to fine ones, or by the adjoint the other way. Returns false if there is not enough memory.
extern "C" bool enlarge(const maps::Interpolation* rows, const maps::Interpolation* columns, float* coarse, float* fine,
                        int64_t planes, bool is_adjoint, int threads) {
  return in_parallel(planes, vectors_of(rows->coarse * columns->fine), threads, [=](int64_t plane, Vector* memory) {
    float* wide = reinterpret_cast<float*>(memory);
    float *small = coarse + plane * rows->coarse * columns->coarse, *large = fine + plane * rows->fine * columns->fine;
    is_adjoint ? maps::collect(*rows, *columns, large, wide, small) : maps::enlarge(*rows, *columns, small, wide, large);
  });
}

// A `Propagation` of a batch: forward if `gradient` is null, else backward.
extern "C" void propagate(const float* features, const float* gates, float* result, float* gradient, float* of_gates,
                          int64_t batch, int64_t channels, int64_t height, int64_t width, int threads) {
  const int64_t vectors = vectors_of(channels), size = height * width * channels;
  in_parallel(batch * vectors, 0, threads, [=](int64_t item, Vector*) {
    const int64_t image = item / vectors, vector = item % vectors;
    const int64_t first = image * size + vector * kLanes, gate = 3 * image * size + vector * kLanes;
    const maps::Propagation propagation{height, width, channels, lanes_of(channels, vector), features + first, gates + gate};
    gradient ? propagation.backward(result + first, gradient + first, of_gates + gate) : propagation.forward(result + first);
  });
}

// A hash of some values, at the speed of the memory. Every step can be undone, so a change of one value always shows.
extern "C" uint64_t fingerprint(const float* values, int64_t count) {
  constexpr int kChains = 4;  // so that no product waits for the one before
  Integers chains[kChains] = {};
  for (int64_t first = 0; first < count; first += kChains * kLanes) {
    UNROLLED for (int k = 0; k < kChains; k++) {
      const int64_t lanes = smaller(kLanes, count - first - k * kLanes);
      if (lanes <= 0) continue;
      const Integers mixed = (chains[k] + (Integers)load(values + first + k * kLanes, lanes) + 1u) * 0x9e3779b1u;
      chains[k] = mixed ^ (mixed >> 15);
    }
  }
  uint64_t hash = 0;
  for (const Integers& chain : chains)
    for (int lane = 0; lane < kLanes; lane++) hash = (hash + chain[lane]) * 0x9e3779b97f4a7c15u;
  return hash;
}

}  // namespace supcore
