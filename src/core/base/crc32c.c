#include "core/base/crc32c.h"

#include "core/base/cc.h"
#include "core/base/wr.h"

#include <threads.h>

#ifdef __x86_64__
#    include <immintrin.h>
#elif defined(__aarch64__)
#    include <sys/auxv.h>
#endif

#define CRC32C_POLY 0x82f63b78u /* reflected */
#define WORD        sizeof(uint64_t)

/* "Slicing-by-8": tables[k][b] is the remainder of the byte b followed by k zero bytes. The tables
 * are computed at their first use, because most CPUs never need them. */
static uint32_t tables[WORD][256];
static once_flag tables_once = ONCE_FLAG_INIT;

static void fill_tables(void)
{
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint32_t crc = byte;
        for (size_t k = 0; k < WORD; k++) {
            for (int bit = 0; bit < 8; bit++)
                crc = crc >> 1 ^ (CRC32C_POLY & -(crc & 1));
            tables[k][byte] = crc;
        }
    }
}

uint32_t crc32c_portable(uint32_t crc, struct slice s)
{
    call_once(&tables_once, fill_tables);
    crc = ~crc;
    for (; s.n >= WORD; s = slice_skip(s, WORD)) {
        uint32_t first = load_u32(s.p) ^ crc;
        crc = tables[7][first & 0xff] ^ tables[6][first >> 8 & 0xff] ^
              tables[5][first >> 16 & 0xff] ^ tables[4][first >> 24] ^ tables[3][s.p[4]] ^
              tables[2][s.p[5]] ^ tables[1][s.p[6]] ^ tables[0][s.p[7]];
    }
    for (size_t i = 0; i < s.n; i++)
        crc = crc >> 8 ^ tables[0][(crc ^ s.p[i]) & 0xff];
    return ~crc;
}

#ifdef __x86_64__
/* By three lanes (Gopal and others, "Fast CRC Computation for iSCSI Polynomial Using CRC32
 * Instruction", Intel 2011): how many words a lane has; x^(64 words - 33) mod P, with the words of
 * the one lane, and of the two, that follow. */
#    define LONG_WORDS  64
#    define LONG_ONE    0xdd7e3b0cu
#    define LONG_TWO    0x170076fau
#    define SHORT_WORDS 8
#    define SHORT_ONE   0x9e4addf8u
#    define SHORT_TWO   0x0d3b6092u

#    define CACHE_LINE_BYTES 64

#    define ON_X86 __attribute__((target("sse4.2,pclmul"))) static inline

/* The product of two polynomials; the crc instruction then makes its remainder, times x^32. */
ON_X86 uint64_t product(uint64_t a, uint32_t b)
{
    __m128i both =
        _mm_clmulepi64_si128(_mm_cvtsi64_si128((long long)a), _mm_cvtsi32_si128((int)b), 0);
    return (uint64_t)_mm_cvtsi128_si64(both);
}

/* The instruction has a latency of three cycles, but one can start in each cycle: so three lanes in
 * parallel take as long as one. The results of the first two are then shifted over the bytes that
 * follow them. */
ON_X86 uint64_t three_lanes(uint64_t crc, const uint8_t *p, size_t words, uint32_t one,
                            uint32_t two)
{
    uint64_t second = 0;
    uint64_t third = 0;
    for (size_t i = 0; i < words; i++, p += WORD) {
        crc = _mm_crc32_u64(crc, load_u64(p));
        second = _mm_crc32_u64(second, load_u64(p + words * WORD));
        third = _mm_crc32_u64(third, load_u64(p + 2 * words * WORD));
    }
    return _mm_crc32_u64(0, product(crc, two) ^ product(second, one)) ^ third;
}

/* The CPU's own prefetching does not follow three short lanes. Prefetching beyond the slice cannot
 * fault, and usually finds the next value of a scan. */
ON_X86 void prefetch_next_page(const uint8_t *p)
{
    for (size_t at = 0; at < WORD * 3 * LONG_WORDS; at += CACHE_LINE_BYTES)
        __asm__("prefetcht0 4096(%0)" : : "r"(p + at));
}

ON_X86 uint32_t crc32c_x86(uint32_t crc, struct slice s)
{
    uint64_t c = ~crc;
    for (; s.n >= WORD * 3 * LONG_WORDS; s = slice_skip(s, WORD * 3 * LONG_WORDS)) {
        prefetch_next_page(s.p);
        c = three_lanes(c, s.p, LONG_WORDS, LONG_ONE, LONG_TWO);
    }
    for (; s.n >= WORD * 3 * SHORT_WORDS; s = slice_skip(s, WORD * 3 * SHORT_WORDS))
        c = three_lanes(c, s.p, SHORT_WORDS, SHORT_ONE, SHORT_TWO);
    for (; s.n >= WORD; s = slice_skip(s, WORD))
        c = _mm_crc32_u64(c, load_u64(s.p));
    uint32_t tail = (uint32_t)c;
    if (s.n & 4) {
        uint32_t half;
        memcpy(&half, s.p, sizeof(half));
        tail = _mm_crc32_u32(tail, half);
        s = slice_skip(s, sizeof(half));
    }
    for (; s.n > 0; s = slice_skip(s, 1))
        tail = _mm_crc32_u8(tail, s.p[0]);
    return ~tail;
}
#elif defined(__aarch64__)
/* The instructions are optional in ARMv8.0. They are written in assembly, because clang 14 declares
 * their intrinsics only if the whole file may use them. */
static uint32_t crc32c_arm(uint32_t crc, struct slice s)
{
    crc = ~crc;
    for (; s.n >= WORD; s = slice_skip(s, WORD))
        __asm__ volatile(".arch_extension crc\ncrc32cx %w0, %w0, %x1"
                         : "+r"(crc)
                         : "r"(load_u64(s.p)));
    for (size_t i = 0; i < s.n; i++)
        __asm__ volatile(".arch_extension crc\ncrc32cb %w0, %w0, %w1" : "+r"(crc) : "r"(s.p[i]));
    return ~crc;
}
#endif

uint32_t crc32c(uint32_t crc, struct slice s)
{
#ifdef __x86_64__
    if (__builtin_cpu_supports("sse4.2") && __builtin_cpu_supports("pclmul"))
        return crc32c_x86(crc, s);
#elif defined(__aarch64__)
    if (getauxval(AT_HWCAP) & HWCAP_CRC32)
        return crc32c_arm(crc, s);
#endif
    return crc32c_portable(crc, s);
}
