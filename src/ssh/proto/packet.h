/* packet - one direction of the binary packet protocol (RFC 4253 6): framing, cipher and MAC.
 *
 * chacha20-poly1305 (OpenSSH's PROTOCOL.chacha20poly1305), AES-GCM (RFC 5647, PROTOCOL 1.6), and
 * AES-CTR (RFC 4344) with a MAC over what is encrypted (PROTOCOL 1.5) or over the plaintext
 * (RFC 4253 6.4). No byte of a packet is given out before all of it has proved to be the sender's.
 */
#ifndef MOAT_SSH_PROTO_PACKET_H
#define MOAT_SSH_PROTO_PACKET_H

#include "core/base/buf.h"
#include "core/base/rc.h"

#define SSH_PACKET_MAX (64u << 10) /* RFC 4253 6.1 asks for 35,000 bytes at least */
#define SSH_SECRET_MAX 64u         /* bytes of the longest key */

/* Each is used from its beginning, as far as it is needed (RFC 4253 7.2). */
struct ssh_keys {
    uint8_t iv[SSH_SECRET_MAX];
    uint8_t key[SSH_SECRET_MAX];
    uint8_t mac[SSH_SECRET_MAX];
};

struct ssh_cipher;

struct ssh_packets {           /* {0}: without keys */
    struct ssh_cipher *cipher; /* NULL: none */
    uint32_t sequence;         /* of the next packet */
    struct buf partial;        /* of one that is read, if it comes in pieces */
};

bool ssh_cipher_needs_mac(const char *cipher);

/* From the next packet on. The names are of ssh/proto/algorithms.h; mac is NULL where none is
 * needed. */
void ssh_packets_key(struct ssh_packets *p, const char *cipher, const char *mac,
                     const struct ssh_keys *keys, bool sending);
void ssh_packets_fini(struct ssh_packets *p);

/* Begin a packet at the end of out, and return where. Append its payload, then seal it in place. */
size_t ssh_packet_begin(struct buf *out);
void ssh_packet_seal(struct ssh_packets *p, struct buf *out, size_t begun);

/* Take the next packet from in, and no byte beyond it. Its payload, of one byte at least, is then
 * in plain. RC_AGAIN: in is used up, and what it had is kept. RC_MALFORMED: its length cannot be.
 * RC_CORRUPT: it was changed on the way. */
MUST_USE enum rc ssh_packet_open(struct ssh_packets *p, struct slice *in,
                                 uint8_t plain[SSH_PACKET_MAX], struct slice *payload);

#endif
