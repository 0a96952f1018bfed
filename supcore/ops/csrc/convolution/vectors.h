// Vectors of float32, as wide as the instruction set that this is compiled for: AVX-512, AVX2 with FMA, or NEON.
//
// Only this file knows the instructions. The others use +, - and *, which the compiler fuses.
#pragma once

#ifdef __aarch64__
#include <arm_neon.h>
#else
#include <immintrin.h>
#endif

#include <cstdint>

#define INLINED __attribute__((always_inline))
#define INLINE inline INLINED
#ifdef __clang__
#define UNROLLED _Pragma("unroll")
#else
#define UNROLLED _Pragma("GCC unroll 16")
#endif

namespace supcore {

using Signs = uint16_t;  // one bit for each lane
using Four = float __attribute__((vector_size(16)));

#ifdef __aarch64__

constexpr int kLanes = 4, kRegisters = 32;
using Vector = Four;

INLINE Vector broadcast(float value) { return Vector{value, value, value, value}; }
INLINE Vector load(const float* from, int lanes) {
  if (lanes == kLanes) return vld1q_f32(from);
  Vector values{};
  UNROLLED for (int lane = 0; lane < kLanes - 1; lane++) if (lane < lanes) values[lane] = from[lane];
  return values;
}
INLINE void store(float* to, Vector values, int lanes) {
  if (lanes == kLanes) return vst1q_f32(to, values);
  UNROLLED for (int lane = 0; lane < kLanes - 1; lane++) if (lane < lanes) to[lane] = values[lane];
}
INLINE uint32x4_t lane_bits() { return uint32x4_t{1, 2, 4, 8}; }
INLINE Signs are_positive(Vector values) { return vaddvq_u32(vandq_u32(vcgtzq_f32(values), lane_bits())); }
INLINE Vector where(Signs signs, Vector set, Vector unset) {
  return vbslq_f32(vtstq_u32(lane_bits(), vdupq_n_u32(signs)), set, unset);
}

#elif defined(__AVX512F__)

constexpr int kLanes = 16, kRegisters = 32;
using Vector = __m512;

INLINE Vector broadcast(float value) { return _mm512_set1_ps(value); }
// Read or write the first `lanes` values, and touch no memory behind them.
INLINE Vector load(const float* from, int lanes) { return _mm512_maskz_loadu_ps((1u << lanes) - 1, from); }
INLINE void store(float* to, Vector values, int lanes) { _mm512_mask_storeu_ps(to, (1u << lanes) - 1, values); }
INLINE Signs are_positive(Vector values) { return _mm512_cmp_ps_mask(values, Vector{}, _CMP_GT_OQ); }
INLINE Vector where(Signs signs, Vector set, Vector unset) { return _mm512_mask_blend_ps(signs, unset, set); }
INLINE __m256 folded(Vector values) { return _mm512_castps512_ps256(values) + _mm512_extractf32x8_ps(values, 1); }

#else

constexpr int kLanes = 8, kRegisters = 16;
using Vector = __m256;

INLINE __m256i first_lanes(int lanes) {
  return _mm256_cmpgt_epi32(_mm256_set1_epi32(lanes), _mm256_setr_epi32(0, 1, 2, 3, 4, 5, 6, 7));
}
INLINE Vector broadcast(float value) { return _mm256_set1_ps(value); }
INLINE Vector load(const float* from, int lanes) {
  return lanes == kLanes ? _mm256_loadu_ps(from) : _mm256_maskload_ps(from, first_lanes(lanes));
}
INLINE void store(float* to, Vector values, int lanes) {
  if (lanes == kLanes) return _mm256_storeu_ps(to, values);
  // AMD's processors take dozens of cycles for a masked store.
  __m128 rest = _mm256_castps256_ps128(values);
  if (lanes & 4) _mm_storeu_ps(to, rest), to += 4, rest = _mm256_extractf128_ps(values, 1);
  if (lanes & 2) _mm_storel_pi(reinterpret_cast<__m64*>(to), rest), to += 2, rest = _mm_movehl_ps(rest, rest);
  if (lanes & 1) _mm_store_ss(to, rest);
}
INLINE Signs are_positive(Vector values) { return _mm256_movemask_ps(_mm256_cmp_ps(values, Vector{}, _CMP_GT_OQ)); }
INLINE Vector where(Signs signs, Vector set, Vector unset) {
  const __m256i shifts = _mm256_setr_epi32(31, 30, 29, 28, 27, 26, 25, 24);
  return _mm256_blendv_ps(unset, set, _mm256_castsi256_ps(_mm256_sllv_epi32(_mm256_set1_epi32(signs), shifts)));
}
INLINE __m256 folded(Vector values) { return values; }

#endif

#ifdef __aarch64__

INLINE float sum_of_lanes(Vector values) { return vaddvq_f32(values); }
INLINE Four sums_of_lanes(const Vector* four) {
  return Four{sum_of_lanes(four[0]), sum_of_lanes(four[1]), sum_of_lanes(four[2]), sum_of_lanes(four[3])};
}
constexpr uint64_t kFlushToZero = uint64_t{1} << 24;
INLINE uint64_t control_bits() {
  uint64_t bits;
  __asm__ __volatile__("mrs %0, fpcr" : "=r"(bits));
  return bits;
}
INLINE void set_control_bits(uint64_t bits) { __asm__ __volatile__("msr fpcr, %0" ::"r"(bits) : "memory"); }

#else

INLINE float sum_of_lanes(Vector values) {
  const __m128 four = _mm256_castps256_ps128(folded(values)) + _mm256_extractf128_ps(folded(values), 1);
  const __m128 two = four + _mm_movehl_ps(four, four);
  return two[0] + two[1];
}
// The sum of the lanes of each of four vectors.
INLINE Four sums_of_lanes(const Vector* four) {
  const __m256 first = _mm256_hadd_ps(folded(four[0]), folded(four[1]));
  const __m256 second = _mm256_hadd_ps(folded(four[2]), folded(four[3]));
  const __m256 halves = _mm256_hadd_ps(first, second);
  return _mm256_castps256_ps128(halves) + _mm256_extractf128_ps(halves, 1);
}
// The register that says how the thread treats the smallest numbers.
constexpr uint64_t kFlushToZero = _MM_FLUSH_ZERO_ON | _MM_DENORMALS_ZERO_ON;
INLINE uint64_t control_bits() { return _mm_getcsr(); }
INLINE void set_control_bits(uint64_t bits) { _mm_setcsr(bits); }

#endif

using Integers = uint32_t __attribute__((vector_size(sizeof(Vector))));

// With x = n ln 2 + r, exp(x) is 2^n (exp(r) - 1) + 2^n, and Taylor's series gives exp(r) - 1. For x from -87 to 0.
INLINE Vector exponential_minus(Vector x, float subtrahend) {
  constexpr float kRounding = 0x1.8p23f;  // a sum with this has no fraction, and its last bits are the integer
  const Vector shifted = x * 1.44269504f + kRounding;
  const Vector n = shifted - kRounding;
  const Vector r = x - n * 0.693147181f;
  const Vector power = (Vector)(((Integers)shifted + 127) << 23);
  Vector series = r * (1.f / 5040) + 1.f / 720;
  series = series * r + 1.f / 120;
  series = series * r + 1.f / 24;
  series = series * r + 1.f / 6;
  series = series * r + 1.f / 2;
  return power * (series * r * r + r) + (power - subtrahend);
}
INLINE Vector exponential(Vector x) { return exponential_minus(x, 0.f); }
// For any x <= 0, and precise near 0.
INLINE Vector exp_minus_one(Vector x) { return exponential_minus(x < -30.f ? broadcast(-30.f) : x, 1.f); }

// Ask for the line of memory at an address, which need not be valid: into the first cache, or into the second.
INLINE void fetch_now(const void* address) { __builtin_prefetch(address, 0, 3); }
INLINE void fetch_ahead(const void* address) { __builtin_prefetch(address, 0, 2); }

INLINE int64_t smaller(int64_t a, int64_t b) { return a < b ? a : b; }
INLINE int64_t divided_up(int64_t a, int64_t b) { return (a + b - 1) / b; }
// How many vectors hold this many channels, and how many lanes of one of them are used.
INLINE int64_t vectors_of(int64_t channels) { return divided_up(channels, kLanes); }
INLINE int lanes_of(int64_t channels, int64_t vector) { return smaller(kLanes, channels - vector * kLanes); }

}  // namespace supcore
