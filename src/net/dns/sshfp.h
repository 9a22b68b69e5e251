/* sshfp - the fingerprints of a host's SSH keys in DNS (RFC 4255).
 *
 * The name is asked for as it stands: a search list, which DHCP may have brought, must not choose
 * whose records count (RFC 4255 2.2). Lookups follow the rules of net/io/resolve.h. */
#ifndef MOAT_NET_DNS_SSHFP_H
#define MOAT_NET_DNS_SSHFP_H

#include "core/base/slice.h"
#include "net/dns/dns.h"
#include "net/io/resolve.h"

enum sshfp_algorithm { SSHFP_RSA = 1, SSHFP_ECDSA = 3, SSHFP_ED25519 = 4 };

struct sshfp_key {
    enum sshfp_algorithm algorithm;
    uint8_t sha1[20]; /* of its blob */
    uint8_t sha256[32];
};

enum sshfp_finding { SSHFP_NONE, SSHFP_MATCH, SSHFP_MISMATCH };

/* What the records say of this key. A damaged answer has none. */
enum sshfp_finding sshfp_compare(const struct dns_answer *a, const struct sshfp_key *key);

/* Copies host. found borrows the answer. */
struct lookup *lookup_sshfp(struct io_loop *loop, const char *host,
                            void (*found)(void *arg, const struct dns_answer *a), void *arg);

#endif
