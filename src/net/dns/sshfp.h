/* sshfp - looks up the fingerprints of a host's SSH keys in DNS (RFC 4255).
 *
 * The name is queried without the search list. That list may come from DHCP, and must not decide
 * whose records are trusted (RFC 4255 2.2). The limits of net/io/resolve.h apply. */
#ifndef MOAT_NET_DNS_SSHFP_H
#define MOAT_NET_DNS_SSHFP_H

#include "core/base/slice.h"
#include "net/dns/dns.h"
#include "net/io/resolve.h"

enum sshfp_algorithm { SSHFP_RSA = 1, SSHFP_ECDSA = 3, SSHFP_ED25519 = 4 };

struct sshfp_key {
    enum sshfp_algorithm algorithm;
    uint8_t sha1[20]; /* digests of the key in SSH wire format */
    uint8_t sha256[32];
};

enum sshfp_finding { SSHFP_NONE, SSHFP_MATCH, SSHFP_MISMATCH };

/* Compare a key with the SSHFP records in an answer. A malformed answer counts as having no
 * records. */
enum sshfp_finding sshfp_compare(const struct dns_answer *a, const struct sshfp_key *key);

/* Start an SSHFP lookup; host is copied. The answer is valid only during the call to `found`. */
struct lookup *lookup_sshfp(struct io_loop *loop, const char *host,
                            void (*found)(void *arg, const struct dns_answer *a), void *arg);

#endif
