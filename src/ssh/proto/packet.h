/* packet - framing, encryption and MAC for one direction of the SSH binary packet protocol (RFC
 * 4253 6).
 *
 * The ciphers are chacha20-poly1305 (OpenSSH's PROTOCOL.chacha20poly1305), AES-GCM (RFC 5647,
 * PROTOCOL 1.6), and AES-CTR (RFC 4344) with either encrypt-then-MAC (PROTOCOL 1.5) or a MAC of the
 * plaintext (RFC 4253 6.4). No byte of a packet is returned until the whole packet is
 * authenticated. */
#ifndef MOAT_SSH_PROTO_PACKET_H
#define MOAT_SSH_PROTO_PACKET_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define SSH_PACKET_MAX (64u << 10) /* RFC 4253 6.1 requires at least 35,000 bytes */
#define SSH_SECRET_MAX 64u         /* size in bytes of the longest key */

/* Key material for one direction. An algorithm uses as many leading bytes of each field as it needs
 * (RFC 4253 7.2). */
struct ssh_keys {
    uint8_t iv[SSH_SECRET_MAX];
    uint8_t key[SSH_SECRET_MAX];
    uint8_t mac[SSH_SECRET_MAX];
};

struct ssh_cipher;

struct ssh_packets {           /* A zeroed struct uses no encryption. */
    struct ssh_cipher *cipher; /* NULL until keys are installed */
    uint32_t sequence;         /* sequence number of the next packet */
    struct buf partial;        /* an incoming packet that has arrived only in part */
};

bool ssh_cipher_needs_mac(const char *cipher);

/* Install new keys, starting with the next packet. The names come from ssh/proto/algorithms.h.
 * `mac` is NULL if the cipher needs no MAC. */
void ssh_packets_key(struct ssh_packets *p, const char *cipher, const char *mac,
                     const struct ssh_keys *keys, bool sending);
void ssh_packets_fini(struct ssh_packets *p);

/* Start a packet at the end of `out` and return its offset. Append the payload, then call
 * ssh_packet_seal to encrypt the packet in place. */
size_t ssh_packet_begin(struct buf *out);
void ssh_packet_seal(struct ssh_packets *p, struct buf *out, size_t begun);

/* Consume exactly one packet from `in` and decrypt it into `plain`. The payload is at least one
 * byte long. Returns RC_AGAIN if more input is needed (the partial packet is buffered),
 * RC_MALFORMED for an invalid length, and RC_CORRUPT if the integrity check fails. */
MUST_USE enum rc ssh_packet_open(struct ssh_packets *p, struct slice *in,
                                 uint8_t plain[SSH_PACKET_MAX], struct slice *payload);

#endif
