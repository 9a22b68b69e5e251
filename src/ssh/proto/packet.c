#include "ssh/proto/packet.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/secret.h"
#include "core/base/wr.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>

#define LENGTH      4u /* size of the packet_length field */
#define PADDING_MIN 4u
#define AEAD_TAG    16u
#define CHACHA_KEY  32u

/* A cipher mode. `packet` is the length field, followed by n bytes of body and the authentication
 * tag. */
struct mode {
    size_t block;
    void (*seal)(struct ssh_cipher *c, uint32_t sequence, uint8_t *packet, size_t n);
    bool (*open)(struct ssh_cipher *c, uint32_t sequence, const uint8_t *packet, size_t n,
                 uint8_t *plain);
};

struct ssh_cipher {
    const struct mode *mode;
    EVP_CIPHER_CTX *body;
    EVP_CIPHER_CTX *length; /* encrypts the length field; only for chacha20-poly1305 */
    EVP_MAC_CTX *mac;
    size_t tag;
    uint8_t nonce[12]; /* AES-GCM only */
    /* Encrypt-and-MAC: the decrypted length of the packet that is being read. */
    uint8_t head[LENGTH];
    bool has_head;
};

/* Encrypt or decrypt n bytes. With valid sizes, OpenSSL can fail only by running out of memory. */
static void apply(EVP_CIPHER_CTX *ctx, const uint8_t *in, size_t n, uint8_t *out)
{
    int done;
    must(EVP_CipherUpdate(ctx, out, &done, in, (int)n) == 1);
}

static void end_tag(struct ssh_cipher *c, const uint8_t *packet, size_t n, uint8_t *tag)
{
    size_t made;
    must(EVP_MAC_update(c->mac, packet, LENGTH + n) == 1);
    must(EVP_MAC_final(c->mac, tag, &made, c->tag) == 1);
}

static bool check_and_decrypt(struct ssh_cipher *c, const uint8_t *packet, size_t n, uint8_t *plain)
{
    uint8_t tag[EVP_MAX_MD_SIZE];
    end_tag(c, packet, n, tag);
    if (!secret_eq(slice_of(tag, c->tag), slice_of(packet + LENGTH + n, c->tag)))
        return false;
    apply(c->body, packet + LENGTH, n, plain);
    return true;
}

/* ---- chacha20-poly1305 ---- */

static void chacha_seek(EVP_CIPHER_CTX *ctx, uint32_t sequence)
{
    uint8_t counter_and_nonce[16] = {0};
    store_u64_big(counter_and_nonce + 8, sequence);
    must(EVP_CipherInit_ex2(ctx, NULL, NULL, counter_and_nonce, -1, NULL) == 1);
}

/* Initialize Poly1305. Its key comes from the first block of this packet's ChaCha20 key stream. */
static void chacha_begin(struct ssh_cipher *c, uint32_t sequence)
{
    uint8_t block[64] = {0};
    chacha_seek(c->body, sequence);
    apply(c->body, block, sizeof(block), block);
    must(EVP_MAC_init(c->mac, block, CHACHA_KEY, NULL) == 1);
    secret_wipe(block, sizeof(block));
}

static void chacha_seal(struct ssh_cipher *c, uint32_t sequence, uint8_t *packet, size_t n)
{
    chacha_seek(c->length, sequence);
    apply(c->length, packet, LENGTH, packet);
    chacha_begin(c, sequence);
    apply(c->body, packet + LENGTH, n, packet + LENGTH);
    end_tag(c, packet, n, packet + LENGTH + n);
}

static bool chacha_open(struct ssh_cipher *c, uint32_t sequence, const uint8_t *packet, size_t n,
                        uint8_t *plain)
{
    chacha_begin(c, sequence);
    return check_and_decrypt(c, packet, n, plain);
}

/* ---- AES-GCM ---- */

/* Encrypt or decrypt one packet. The last 8 bytes of the nonce are a packet counter (RFC 5647
 * section 7.1). */
static void gcm_apply(struct ssh_cipher *c, const uint8_t *packet, size_t n, uint8_t *out)
{
    must(EVP_CipherInit_ex2(c->body, NULL, NULL, c->nonce, -1, NULL) == 1);
    store_u64_big(c->nonce + 4, load_u64_big(c->nonce + 4) + 1);
    apply(c->body, packet, LENGTH, NULL);
    apply(c->body, packet + LENGTH, n, out);
}

static void gcm_seal(struct ssh_cipher *c, uint32_t sequence, uint8_t *packet, size_t n)
{
    int none;
    (void)sequence;
    gcm_apply(c, packet, n, packet + LENGTH);
    must(EVP_CipherFinal_ex(c->body, packet + LENGTH + n, &none) == 1);
    must(EVP_CIPHER_CTX_ctrl(c->body, EVP_CTRL_AEAD_GET_TAG, AEAD_TAG, packet + LENGTH + n) == 1);
}

static bool gcm_open(struct ssh_cipher *c, uint32_t sequence, const uint8_t *packet, size_t n,
                     uint8_t *plain)
{
    uint8_t tag[AEAD_TAG];
    int none;
    (void)sequence;
    memcpy(tag, packet + LENGTH + n, AEAD_TAG);
    gcm_apply(c, packet, n, plain);
    must(EVP_CIPHER_CTX_ctrl(c->body, EVP_CTRL_AEAD_SET_TAG, AEAD_TAG, tag) == 1);
    return EVP_CipherFinal_ex(c->body, tag, &none) == 1;
}

/* ---- AES-CTR with HMAC, encrypt-then-MAC ---- */

static void hmac_begin(struct ssh_cipher *c, uint32_t sequence)
{
    uint8_t number[4];
    store_u32_big(number, sequence);
    must(EVP_MAC_init(c->mac, NULL, 0, NULL) == 1); /* NULL reuses the current key */
    must(EVP_MAC_update(c->mac, number, sizeof(number)) == 1);
}

static void ctr_seal(struct ssh_cipher *c, uint32_t sequence, uint8_t *packet, size_t n)
{
    apply(c->body, packet + LENGTH, n, packet + LENGTH);
    hmac_begin(c, sequence);
    end_tag(c, packet, n, packet + LENGTH + n);
}

static bool ctr_open(struct ssh_cipher *c, uint32_t sequence, const uint8_t *packet, size_t n,
                     uint8_t *plain)
{
    hmac_begin(c, sequence);
    return check_and_decrypt(c, packet, n, plain);
}

/* ---- AES-CTR with HMAC, encrypt-and-MAC ---- */

static void ctr_and_mac_seal(struct ssh_cipher *c, uint32_t sequence, uint8_t *packet, size_t n)
{
    hmac_begin(c, sequence);
    end_tag(c, packet, n, packet + LENGTH + n);
    apply(c->body, packet, LENGTH + n, packet);
}

/* This mode must decrypt before it can verify. The payload is not interpreted until the tags have
 * been compared in constant time. */
static bool ctr_and_mac_open(struct ssh_cipher *c, uint32_t sequence, const uint8_t *packet,
                             size_t n, uint8_t *plain)
{
    uint8_t tag[EVP_MAX_MD_SIZE];
    size_t made;
    apply(c->body, packet + LENGTH, n, plain);
    hmac_begin(c, sequence);
    must(EVP_MAC_update(c->mac, c->head, LENGTH) == 1 && EVP_MAC_update(c->mac, plain, n) == 1);
    must(EVP_MAC_final(c->mac, tag, &made, c->tag) == 1);
    c->has_head = false;
    return secret_eq(slice_of(tag, c->tag), slice_of(packet + LENGTH + n, c->tag));
}

/* ---- Keys ---- */

static const struct mode chacha = {8, chacha_seal, chacha_open};
static const struct mode gcm = {16, gcm_seal, gcm_open};
static const struct mode ctr = {16, ctr_seal, ctr_open};
static const struct mode ctr_and_mac = {16, ctr_and_mac_seal, ctr_and_mac_open};

static const struct kind {
    const char *name;
    const struct mode *mode;
    const EVP_CIPHER *(*evp)(void);
} kinds[] = {
    {"chacha20-poly1305@openssh.com", &chacha, EVP_chacha20},
    {"aes256-gcm@openssh.com", &gcm, EVP_aes_256_gcm},
    {"aes128-gcm@openssh.com", &gcm, EVP_aes_128_gcm},
    {"aes256-ctr", &ctr, EVP_aes_256_ctr},
    {"aes128-ctr", &ctr, EVP_aes_128_ctr},
};

static const struct kind *kind_of(const char *name)
{
    size_t i = 0;
    while (strcmp(kinds[i].name, name) != 0)
        must(++i < ARRAY_LEN(kinds));
    return &kinds[i];
}

bool ssh_cipher_needs_mac(const char *cipher)
{
    return kind_of(cipher)->mode == &ctr;
}

static EVP_CIPHER_CTX *stream_new(const struct kind *kind, const uint8_t *key, const uint8_t *iv,
                                  bool sending)
{
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    must(ctx && EVP_CipherInit_ex2(ctx, kind->evp(), key, iv, sending, NULL) == 1);
    return ctx;
}

static EVP_MAC_CTX *mac_new(const char *name)
{
    EVP_MAC *mac = EVP_MAC_fetch(NULL, name, NULL);
    must(mac);
    EVP_MAC_CTX *ctx = EVP_MAC_CTX_new(mac);
    must(ctx);
    EVP_MAC_free(mac);
    return ctx;
}

/* Set up HMAC. The key is as long as the hash output (RFC 6668 section 2). */
static void key_hmac(struct ssh_cipher *c, const char *name, const uint8_t *key)
{
    char digest[8];
    c->tag = strstr(name, "-512") ? 64 : 32;
    snprintf(digest, sizeof(digest), "SHA%s", c->tag == 64 ? "512" : "256");
    const OSSL_PARAM params[] = {OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, digest, 0),
                                 OSSL_PARAM_construct_end()};
    c->mac = mac_new("HMAC");
    must(EVP_MAC_init(c->mac, key, c->tag, params) == 1);
}

void ssh_packets_key(struct ssh_packets *p, const char *cipher, const char *mac,
                     const struct ssh_keys *keys, bool sending)
{
    const struct kind *kind = kind_of(cipher);
    struct ssh_cipher *c = mem_zalloc(sizeof(*c));
    must(p->partial.n == 0);
    ssh_packets_fini(p);
    p->cipher = c;
    c->mode = kind->mode;
    c->body = stream_new(kind, keys->key, keys->iv, sending);
    c->tag = AEAD_TAG;
    memcpy(c->nonce, keys->iv, sizeof(c->nonce));
    if (c->mode == &ctr)
        key_hmac(c, mac, keys->mac);
    if (c->mode == &ctr && !strstr(mac, "-etm@"))
        c->mode = &ctr_and_mac;
    if (c->mode == &chacha) {
        c->length = stream_new(kind, keys->key + CHACHA_KEY, keys->iv, sending);
        c->mac = mac_new("POLY1305");
    }
}

void ssh_packets_fini(struct ssh_packets *p)
{
    struct ssh_cipher *c = p->cipher;
    buf_fini(&p->partial);
    if (!c)
        return;
    EVP_CIPHER_CTX_free(c->body);
    EVP_CIPHER_CTX_free(c->length);
    EVP_MAC_CTX_free(c->mac);
    secret_wipe(c, sizeof(*c));
    free(c);
    p->cipher = NULL;
}

/* ---- Framing ---- */

/* Return how many bytes must be added to n to reach a multiple of the block size. The length field
 * is counted only for unencrypted packets and in encrypt-and-MAC mode. */
static size_t lacking(const struct ssh_cipher *c, size_t n)
{
    if (!c)
        return -(LENGTH + n) % 8;
    return -(c->mode == &ctr_and_mac ? LENGTH + n : n) % c->mode->block;
}

size_t ssh_packet_begin(struct buf *out)
{
    size_t begun = out->n;
    (void)buf_extend(out, LENGTH + 1);
    return begun;
}

/* The padding is zeros. Random padding would add no security with the supported ciphers. */
void ssh_packet_seal(struct ssh_packets *p, struct buf *out, size_t begun)
{
    struct ssh_cipher *c = p->cipher;
    size_t n = out->n - begun - LENGTH;
    size_t padding = PADDING_MIN + lacking(c, n + PADDING_MIN);
    memset(buf_extend(out, padding + (c ? c->tag : 0)), 0, padding);
    uint8_t *packet = out->p + begun;
    store_u32_big(packet, (uint32_t)(n + padding));
    packet[LENGTH] = (uint8_t)padding;
    if (c)
        c->mode->seal(c, p->sequence, packet, n + padding);
    p->sequence++;
}

/* Return the first n bytes of the packet as contiguous memory, or NULL if they have not all
 * arrived. A packet that arrives in one piece is not copied. */
static const uint8_t *gather(struct ssh_packets *p, struct slice *in, size_t n)
{
    if (p->partial.n == 0 && in->n >= n)
        return in->p;
    size_t missing = n > p->partial.n ? n - p->partial.n : 0;
    size_t taken = missing < in->n ? missing : in->n;
    buf_reserve(&p->partial, missing);
    buf_append(&p->partial, in->p, taken);
    *in = slice_skip(*in, taken);
    return taken == missing ? p->partial.p : NULL;
}

static size_t length_of(const struct ssh_packets *p, const uint8_t *packet)
{
    uint8_t plain[LENGTH];
    if (p->cipher && p->cipher->length) {
        chacha_seek(p->cipher->length, p->sequence);
        apply(p->cipher->length, packet, LENGTH, plain);
        packet = plain;
    }
    if (p->cipher && p->cipher->mode == &ctr_and_mac) {
        if (!p->cipher->has_head) /* decrypt only once: the CTR stream cannot rewind */
            apply(p->cipher->body, packet, LENGTH, p->cipher->head);
        p->cipher->has_head = true;
        packet = p->cipher->head;
    }
    return __builtin_bswap32(load_u32(packet));
}

enum rc ssh_packet_open(struct ssh_packets *p, struct slice *in, uint8_t plain[SSH_PACKET_MAX],
                        struct slice *payload)
{
    struct ssh_cipher *c = p->cipher;
    const uint8_t *packet = gather(p, in, LENGTH);
    if (!packet)
        return RC_AGAIN;
    size_t n = length_of(p, packet);
    /* Rejecting a bad length immediately is safe. It leaks plaintext only with CBC ciphers
     * (CVE-2008-5161), which moat does not support. */
    if (n < 2 + PADDING_MIN || n > SSH_PACKET_MAX || lacking(c, n) != 0)
        return RC_MALFORMED;
    size_t whole = LENGTH + n + (c ? c->tag : 0);
    packet = gather(p, in, whole);
    if (!packet)
        return RC_AGAIN;
    if (!c)
        memcpy(plain, packet + LENGTH, n);
    else if (!c->mode->open(c, p->sequence, packet, n, plain))
        return RC_CORRUPT;
    *in = slice_skip(*in, p->partial.n > 0 ? 0 : whole); /* gather consumes what it copies */
    buf_fini(&p->partial);
    p->sequence++;
    if (plain[0] < PADDING_MIN || plain[0] > n - 2)
        return RC_MALFORMED;
    *payload = slice_of(plain + 1, n - 1 - plain[0]);
    return RC_OK;
}
