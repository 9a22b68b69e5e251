#include "core/crypto/key_memory.h"

#include "core/base/secret.h"

#include <malloc.h>
#include <openssl/crypto.h>
#include <stdlib.h>

/* Total size and minimum allocation of OpenSSL's secure heap; both must be powers of two. Each
 * private key, with its intermediate values, needs a few KiB. Each TLS connection keeps two pieces
 * for its key exchange, so this size suffices for 60,000 connections. It is within Linux's default
 * limit for locked memory, and only the pages in use count as resident. */
#define KEYS_BYTES (4u << 20)
#define KEYS_PIECE 32u

/* Every encoded key fits. The buffers for TLS records are larger, and are freed too often to be
 * wiped. */
#define WIPED_BYTES_MAX (16u << 10)

static void *allocate(size_t n, const char *file, int line)
{
    (void)file;
    (void)line;
    return n > 0 ? malloc(n) : NULL;
}

static void release(void *p, const char *file, int line)
{
    (void)file;
    (void)line;
    size_t n = malloc_usable_size(p);
    if (n <= WIPED_BYTES_MAX)
        secret_wipe(p, n);
    free(p);
}

static void *resize(void *p, size_t n, const char *file, int line)
{
    size_t old = malloc_usable_size(p);
    if (n > 0 && old > WIPED_BYTES_MAX)
        return realloc(p, n);
    void *moved = allocate(n, file, line);
    if (moved && p)
        memcpy(moved, p, n < old ? n : old);
    if (moved || n == 0)
        release(p, file, line);
    return moved;
}

void key_memory_wipe_on_free(void)
{
    (void)CRYPTO_set_mem_functions(allocate, resize, release);
}

static void open_secure_heap(void)
{
    (void)CRYPTO_secure_malloc_init(KEYS_BYTES, KEYS_PIECE); /* on failure, keys use the heap */
}

void key_memory_guard(void)
{
    static CRYPTO_ONCE once = CRYPTO_ONCE_STATIC_INIT; /* several threads may load keys */
    (void)CRYPTO_THREAD_run_once(&once, open_secure_heap);
}
