/* key_memory - keeps private keys out of core dumps and swap space. */
#ifndef MOAT_CORE_CRYPTO_KEY_MEMORY_H
#define MOAT_CORE_CRYPTO_KEY_MEMORY_H

/* Wipe the memory that OpenSSL frees. While OpenSSL decodes or encodes a key, it makes copies in
 * the ordinary heap, and frees some without wiping them. Call this before any other use of OpenSSL;
 * a later call has no effect. */
void key_memory_wipe_on_free(void);

/* Keep the private keys that are loaded after this call in memory that is locked and not dumped, as
 * far as the kernel allows. pem_file_read does this for every TLS key. May be called repeatedly.
 *
 * This memory is small, and OpenSSL also keeps HMAC keys there. The hub, which has such keys for
 * each of its connections, must therefore not call this function. */
void key_memory_guard(void);

#endif
