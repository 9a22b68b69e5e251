/* SSH packets, for all inputs, in pieces of any size, with each cipher and with none. Decryption
 * yields arbitrary bytes. OpenSSL is assumed to fail only when it verifies an AES-GCM tag. */
#include "lib/ssh_wire.h"

STUBS(slice_skip);

#include "ssh/proto/algorithms.c"
#include "ssh/proto/packet.c"

/* ---- OpenSSL ---- */

struct evp_cipher_ctx_st {
    size_t iv_len;
};

static struct evp_cipher_ctx_st gcm_context = {12};
static struct evp_cipher_ctx_st stream_context = {16};
static char mac_context;

int EVP_CipherInit_ex2(EVP_CIPHER_CTX *ctx, const EVP_CIPHER *cipher, const unsigned char *key,
                       const unsigned char *iv, int sending, const OSSL_PARAM params[])
{
    CHECK(!key && can_read(iv, ctx->iv_len));
    return 1;
}

/* AES-GCM reads associated data if `out` is NULL. All these ciphers write as much as they read. */
int EVP_CipherUpdate(EVP_CIPHER_CTX *ctx, unsigned char *out, int *done, const unsigned char *in,
                     int n)
{
    CHECK(ctx && n >= 0 && can_read(in, n));
    if (out || ctx != &gcm_context)
        overwrite(out, n);
    *done = n;
    return 1;
}

int EVP_CipherFinal_ex(EVP_CIPHER_CTX *ctx, unsigned char *out, int *done)
{
    CHECK(ctx == &gcm_context);
    *done = 0;
    return ANY(int);
}

int EVP_CIPHER_CTX_ctrl(EVP_CIPHER_CTX *ctx, int type, int n, void *tag)
{
    CHECK(ctx == &gcm_context && type == EVP_CTRL_AEAD_SET_TAG && can_read(tag, n));
    return 1;
}

int EVP_MAC_init(EVP_MAC_CTX *ctx, const unsigned char *key, size_t n, const OSSL_PARAM params[])
{
    CHECK(ctx && can_read(key, n));
    return 1;
}

int EVP_MAC_update(EVP_MAC_CTX *ctx, const unsigned char *p, size_t n)
{
    CHECK(ctx && can_read(p, n));
    return 1;
}

int EVP_MAC_final(EVP_MAC_CTX *ctx, unsigned char *out, size_t *made, size_t size)
{
    CHECK(ctx);
    stub_overwrite(out, size);
    *made = size;
    return 1;
}

/* ---- The state ---- */

static bool is_cipher(const struct ssh_cipher *c)
{
    if (c->mode == &gcm)
        return c->body == &gcm_context && !c->length && c->tag == AEAD_TAG;
    if (c->body != &stream_context || !c->mac)
        return false;
    if (c->mode == &chacha)
        return c->length == &stream_context && c->tag == AEAD_TAG;
    return (c->mode == &ctr || c->mode == &ctr_and_mac) && !c->length &&
           (c->tag == 32 || c->tag == 64);
}

static struct ssh_cipher *any_cipher(void)
{
    static struct ssh_cipher c;
    HAVOC(c);
    c.mode = any_bool() ? (any_bool() ? &chacha : &gcm) : (any_bool() ? &ctr : &ctr_and_mac);
    c.body = any_bool() ? &gcm_context : &stream_context;
    c.length = any_bool() ? &stream_context : NULL;
    c.mac = any_bool() ? (EVP_MAC_CTX *)&mac_context : NULL;
    ASSUME(is_cipher(&c));
    return &c;
}

/* ---- Framing ---- */

const uint8_t *stub_gather(struct ssh_packets *p, struct slice *in, size_t n)
{
    CHECK(n > 0 && n <= 2 * SSH_PACKET_MAX);
    havoc_slice(in);
    havoc_buf(&p->partial);
    if (any_bool())
        return NULL;
    ASSUME(p->partial.n > 0 || in->n >= n);
    return any_bytes(n);
}

size_t stub_length_of(const struct ssh_packets *p, const uint8_t *packet)
{
    CHECK(can_read(packet, LENGTH));
    return ANY(uint32_t);
}

size_t stub_lacking(const struct ssh_cipher *c, size_t n)
{
    return ANY(size_t);
}

bool stub_open(struct ssh_cipher *c, uint32_t sequence, const uint8_t *packet, size_t n,
               uint8_t *plain)
{
    CHECK(n <= SSH_PACKET_MAX && can_read(packet, LENGTH + n + c->tag));
    overwrite(plain, n);
    return any_bool();
}

void prove_gather(void)
{
    PLANTED("ssh/proto/packet.c", "missing < in->n ? missing : in->n", "missing");
    struct ssh_packets p = {.partial = any_buf()};
    struct slice in = any_slice();
    size_t n = 1 + any_up_to(2 * SSH_PACKET_MAX - 1);
    const uint8_t *packet = gather(&p, &in, n);
    CHECK(is_slice(in) && is_buf(&p.partial));
    CHECK(!packet || (can_read(packet, n) && (p.partial.n > 0 || in.n >= n)));
    REACH(packet && p.partial.n > 0);
}

/* This mode represents all modes; prove_modes checks the real ones. */
void prove_open(void)
{
    STUBS(gather, length_of, lacking, overwrite);
    PLANTED("ssh/proto/packet.c", " || plain[0] > n - 2", "");
    const struct mode mode = {.open = stub_open};
    struct ssh_cipher cipher = {&mode, .tag = any_up_to(EVP_MAX_MD_SIZE)};
    struct ssh_packets p = {any_bool() ? &cipher : NULL, ANY(uint32_t), any_buf()};
    struct slice in = any_slice();
    struct slice payload;
    enum rc rc = ssh_packet_open(&p, &in, any_plain(), &payload);
    CHECK(is_slice(in) && is_buf(&p.partial));
    CHECK(rc != RC_OK || (is_payload(payload) && payload.n > 0 && p.partial.n == 0));
    REACH(rc == RC_OK && payload.n > 65000);
}

/* ---- Decryption ---- */

void prove_length(void)
{
    PLANTED("ssh/proto/packet.c", "uint8_t plain[LENGTH];", "uint8_t plain[LENGTH - 1];");
    struct ssh_packets p = {any_bool() ? any_cipher() : NULL, ANY(uint32_t)};
    size_t n = length_of(&p, any_bytes(LENGTH));
    (void)lacking(p.cipher, n);
    CHECK(n <= UINT32_MAX && (!p.cipher || is_cipher(p.cipher)));
    REACH(p.cipher && p.cipher->mode == &ctr_and_mac);
}

void prove_modes(void)
{
    STUBS(overwrite);
    PLANTED("ssh/proto/packet.c", "memcpy(tag, packet + LENGTH + n,",
            "memcpy(tag, packet + LENGTH + n + 1,");
    struct ssh_cipher *c = any_cipher();
    size_t n = any_up_to(SSH_PACKET_MAX);
    bool ok = c->mode->open(c, ANY(uint32_t), any_bytes(LENGTH + n + c->tag), n, any_bytes(n));
    CHECK(is_cipher(c));
    REACH(ok && c->mode == &chacha);
    REACH(ok && c->mode == &ctr_and_mac);
}

/* ---- The algorithms that a peer can choose ---- */

IGNORES(OSSL_PARAM_construct_utf8_string, OSSL_PARAM_construct_end);

int stub_strcmp(const char *a, const char *b)
{
    size_t i = 0;
    while (a[i] && a[i] == b[i])
        i++;
    return a[i] - b[i];
}

char *strstr(const char *s, const char *part)
{
    CHECK(is_string(s) && is_string(part));
    return any_bool() ? (char *)s : NULL;
}

EVP_CIPHER_CTX *stub_stream_new(const struct kind *kind, const uint8_t *key, const uint8_t *iv,
                                bool sending)
{
    return kind->mode == &gcm ? &gcm_context : &stream_context;
}

EVP_MAC_CTX *stub_mac_new(const char *name)
{
    return (EVP_MAC_CTX *)&mac_context;
}

/* Each cipher in the table yields a valid state, and needs no MAC unless it says so. Each host
 * key algorithm is also one for users, among which ssh_algorithm_plain searches. */
void prove_algorithms(void)
{
    STUBS(strcmp, stream_new, mac_new);
    UNWIND(prove_algorithms, 64);
    UNWIND(stub_strcmp, 64);
    PLANTED("ssh/proto/packet.c", "\"aes128-ctr\"", "\"aes192-ctr\"");
    const struct ssh_keys keys = ANY(struct ssh_keys);
    for (size_t i = 0; i < ARRAY_LEN(algorithms); i++) {
        const struct algorithm *a = &algorithms[i];
        CHECK(!(a->purposes & TO(SSH_FOR_HOSTS)) || a->purposes & TO(SSH_FOR_USERS));
        if (!(a->purposes & TO(SSH_FOR_CIPHER)))
            continue;
        struct ssh_packets p = {0};
        ssh_packets_key(&p, a->name, ssh_cipher_needs_mac(a->name) ? a_mac : NULL, &keys, false);
        CHECK(is_cipher(p.cipher));
        REACH(p.cipher->mode == &ctr_and_mac);
    }
}
