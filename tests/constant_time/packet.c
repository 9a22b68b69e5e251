/* Receiving SSH packets with secret keys, so that the expected tag and the plaintext are secret.
 *
 * Two fields become public: the packet's length, and the padding's length once the tag has been
 * accepted. A check of the padding before the tag would be a padding oracle, and is reported.
 * AES-GCM is not tested, because OpenSSL compares its tags. */
#include "check.h"

#include "ssh/proto/packet.h"

#include <openssl/evp.h>

#define LENGTH_BYTES  4
#define PAYLOAD_BYTES 300

static uint8_t plain[SSH_PACKET_MAX]; /* starts with the padding's length */

int __real_EVP_CipherUpdate(EVP_CIPHER_CTX *ctx, unsigned char *out, int *out_n,
                            const unsigned char *in, int n);
int __wrap_EVP_CipherUpdate(EVP_CIPHER_CTX *ctx, unsigned char *out, int *out_n,
                            const unsigned char *in, int n);

int __wrap_EVP_CipherUpdate(EVP_CIPHER_CTX *ctx, unsigned char *out, int *out_n,
                            const unsigned char *in, int n)
{
    int result = __real_EVP_CipherUpdate(ctx, out, out_n, in, n);
    /* The receiver needs the length to find the tag, and the network shows it. No body is as short
     * as the length field. */
    if (out && n == LENGTH_BYTES)
        mark_public(out, LENGTH_BYTES);
    /* Some modes decrypt only after they have accepted the tag. */
    if (out == plain && was_equal)
        mark_public(plain, 1);
    return result;
}

/* Seal a packet, flip a bit in the byte at `altered` unless that is 0, and open the packet. A
 * negative offset counts from the end. */
static enum rc transfer(const char *cipher, const char *mac, int altered)
{
    AUTO(ssh_packets_fini) struct ssh_packets sender = {0};
    AUTO(ssh_packets_fini) struct ssh_packets receiver = {0};
    AUTO(buf_fini) struct buf wire = {0};
    struct ssh_keys keys = {.iv = {1}, .key = {2}, .mac = {3}};
    struct slice payload = {0};
    mark_secret(keys.key, sizeof(keys.key));
    mark_secret(keys.mac, sizeof(keys.mac));
    ssh_packets_key(&sender, cipher, mac, &keys, true);
    ssh_packets_key(&receiver, cipher, mac, &keys, false);

    size_t begun = ssh_packet_begin(&wire);
    memset(buf_extend(&wire, PAYLOAD_BYTES), 'x', PAYLOAD_BYTES);
    mark_secret(wire.p + wire.n - PAYLOAD_BYTES, PAYLOAD_BYTES);
    ssh_packet_seal(&sender, &wire, begun);
    mark_public(wire.p, wire.n); /* it is sent to the peer */
    if (altered != 0)
        wire.p[altered > 0 ? (size_t)altered : wire.n - (size_t)-altered] ^= 0x80;

    struct slice in = buf_slice(&wire);
    was_equal = false;
    public_if_equal = plain;
    enum rc rc = ssh_packet_open(&receiver, &in, plain, &payload);
    public_if_equal = NULL;
    expect_secret_comparisons(1);
    must(rc != RC_OK || (payload.n == PAYLOAD_BYTES && is_secret(payload.p, payload.n)));
    return rc;
}

static void check_mode(const char *cipher, const char *mac)
{
    must(transfer(cipher, mac, 0) == RC_OK);
    must(transfer(cipher, mac, LENGTH_BYTES) == RC_CORRUPT); /* the padding's length */
    must(transfer(cipher, mac, -1) == RC_CORRUPT);           /* the tag */
}

void test_ssh_chacha20_poly1305(void)
{
    check_mode("chacha20-poly1305@openssh.com", NULL);
}

void test_ssh_encrypt_then_mac(void)
{
    check_mode("aes128-ctr", "hmac-sha2-256-etm@openssh.com");
    check_mode("aes256-ctr", "hmac-sha2-512-etm@openssh.com");
}

void test_ssh_encrypt_and_mac(void)
{
    check_mode("aes128-ctr", "hmac-sha2-256");
    check_mode("aes256-ctr", "hmac-sha2-512");
}
