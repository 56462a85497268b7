/* CRC-32C, reflected polynomial 0x82f63b78. Uses the processor's instruction (SSE4.2, ARMv8) if
 * available, otherwise eight tables, eight bytes per step. The first call makes the choice.
 *
 * The instruction has a latency of three cycles and a throughput of one per cycle, so long input is
 * processed in three interleaved streams. A table shifts one stream's checksum past the bytes of the next:
 * feeding zeros is linear in the bits of the register. */
#include "config.h"

#include "runtime/base/crc32c.h"

#include "runtime/base/bytes.h"

#include <pthread.h>
#if HAVE_LIBISAL
#include <isa-l.h>
#endif

#define POLYNOMIAL 0x82f63b78u
#define ISAL_BYTES_MIN 1024u

typedef uint32_t (*crc_function)(uint32_t crc, const uint8_t *at, size_t len);

/* table[k][b]: what byte b contributes once k more bytes have followed. */
static uint32_t table[8][256];

static void table_fill(void)
{
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint32_t crc = byte;
        for (int bit = 0; bit < 8; bit++)
            crc = (crc >> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
        table[0][byte] = crc;
    }
    for (int more = 1; more < 8; more++)
        for (uint32_t byte = 0; byte < 256; byte++) {
            uint32_t before = table[more - 1][byte];
            table[more][byte] = (before >> 8) ^ table[0][before & 0xff];
        }
}

static uint32_t crc_by_table(uint32_t crc, const uint8_t *at, size_t len)
{
    for (; len >= 8; at += 8, len -= 8) {
        uint64_t word = trm_load_u64(at) ^ crc;
        crc = table[7][word & 0xff] ^ table[6][word >> 8 & 0xff] ^ table[5][word >> 16 & 0xff] ^
              table[4][word >> 24 & 0xff] ^ table[3][word >> 32 & 0xff] ^ table[2][word >> 40 & 0xff] ^
              table[1][word >> 48 & 0xff] ^ table[0][word >> 56];
    }
    for (; len > 0; at++, len--)
        crc = (crc >> 8) ^ table[0][(crc ^ *at) & 0xff];
    return crc;
}

#if defined(__x86_64__)
#include <nmmintrin.h>

#define USES_INSTRUCTION __attribute__((target("sse4.2")))
#define crc_of_word _mm_crc32_u64
#define crc_of_byte _mm_crc32_u8

static bool has_instruction(void)
{
    __builtin_cpu_init();
    return __builtin_cpu_supports("sse4.2");
}
#elif defined(__aarch64__)
#include <sys/auxv.h>

/* In assembly, because compilers differ in how one function may use the intrinsics. */
#define USES_INSTRUCTION
static inline uint64_t crc_of_word(uint64_t crc, uint64_t word)
{
    __asm__(".arch_extension crc\n\tcrc32cx %w0, %w0, %x1" : "+r"(crc) : "r"(word));
    return crc;
}

static inline uint32_t crc_of_byte(uint32_t crc, uint8_t byte)
{
    __asm__(".arch_extension crc\n\tcrc32cb %w0, %w0, %w1" : "+r"(crc) : "r"(byte));
    return crc;
}

static bool has_instruction(void)
{
    return getauxval(AT_HWCAP) & HWCAP_CRC32;
}
#endif

#ifdef USES_INSTRUCTION
#define CHANNEL_BYTES 512u

/* over_channel[k][b]: the register after CHANNEL_BYTES zeros, when its byte k was b. */
static uint32_t over_channel[4][256];

static void over_channel_fill(void)
{
    static const uint8_t zeros[CHANNEL_BYTES];
    for (int k = 0; k < 4; k++)
        for (uint32_t bit = 1; bit < 256; bit <<= 1) {
            uint32_t moved = crc_by_table(bit << (8 * k), zeros, CHANNEL_BYTES);
            for (uint32_t byte = 0; byte < bit; byte++)
                over_channel[k][bit + byte] = over_channel[k][byte] ^ moved;
        }
}

static uint32_t move_over_channel(uint32_t crc)
{
    return over_channel[0][crc & 0xff] ^ over_channel[1][crc >> 8 & 0xff] ^
           over_channel[2][crc >> 16 & 0xff] ^ over_channel[3][crc >> 24];
}

USES_INSTRUCTION static uint32_t crc_by_instruction(uint32_t crc, const uint8_t *at, size_t len)
{
    uint64_t wide = crc;
    for (; len >= 3 * CHANNEL_BYTES; at += 3 * CHANNEL_BYTES, len -= 3 * CHANNEL_BYTES) {
        uint64_t second = 0, third = 0;
        for (size_t i = 0; i < CHANNEL_BYTES; i += 8) {
            wide = crc_of_word(wide, trm_load_u64(at + i));
            second = crc_of_word(second, trm_load_u64(at + CHANNEL_BYTES + i));
            third = crc_of_word(third, trm_load_u64(at + 2 * CHANNEL_BYTES + i));
        }
        wide = move_over_channel((uint32_t)wide) ^ second;
        wide = move_over_channel((uint32_t)wide) ^ third;
    }
    for (; len >= 8; at += 8, len -= 8)
        wide = crc_of_word(wide, trm_load_u64(at));
    crc = (uint32_t)wide;
    for (; len > 0; at++, len--)
        crc = crc_of_byte(crc, *at);
    return crc;
}

#if HAVE_LIBISAL && defined(__x86_64__)
/* With AVX-512 it is twice as fast. But version 2.30 returns without vzeroupper, after which a kernel's SSE
 * code takes almost four times as long. */
__attribute__((target("avx"))) static uint32_t crc_by_isal(uint32_t crc, const uint8_t *at, size_t len)
{
    if (len < ISAL_BYTES_MIN || len > INT32_MAX)
        return crc_by_instruction(crc, at, len);
    crc = crc32_iscsi((uint8_t *)(uintptr_t)at, (int)len, crc);
    __builtin_ia32_vzeroupper();
    return crc;
}
#endif

static crc_function choose(void)
{
    over_channel_fill();
#if HAVE_LIBISAL && defined(__x86_64__)
    if (__builtin_cpu_supports("avx512f"))
        return crc_by_isal;
#endif
    return has_instruction() ? crc_by_instruction : crc_by_table;
}
#else
static crc_function choose(void)
{
    return crc_by_table;
}
#endif

static pthread_once_t once = PTHREAD_ONCE_INIT;
static crc_function chosen;

static void decide(void)
{
    table_fill();
    chosen = choose();
}

uint32_t trm_crc32c(uint32_t crc, const void *bytes, size_t len)
{
    pthread_once(&once, decide);
    return ~chosen(~crc, bytes, len);
}

uint32_t trm_crc32c_portable(uint32_t crc, const void *bytes, size_t len)
{
    pthread_once(&once, decide);
    return ~crc_by_table(~crc, bytes, len);
}
