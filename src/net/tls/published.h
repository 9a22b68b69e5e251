/* published - revocation lists (CRLs) that reach a server from an untrusted source, not in a file.
 *
 * They apply in addition to the CRL file: a certificate is rejected if any list revokes it. A set
 * of lists never changes after it has been made, so any thread may read it. */
#ifndef MOAT_NET_TLS_PUBLISHED_H
#define MOAT_NET_TLS_PUBLISHED_H

#include "core/base/buf.h"
#include "net/tls/tls.h"

/* Maximum number of lists in one offered text. A CA rotation needs two. */
#define PUBLISHED_LISTS_MAX 16

struct published; /* a set of lists; NULL is the empty set */

/* Read a set that published_write has stored. Returns RC_NOT_FOUND if the file does not exist. */
MUST_USE enum rc published_read(const char *path, struct published **out, struct err *err);
void published_write(const struct published *p, struct buf *out); /* appends PEM */
void published_free(struct published *p);

enum published_mode {
    PUBLISHED_REPLACE,
    /* The sender may not know all revocations. Whatever the numbers, a list is accepted and kept
     * while no other revokes the same certificates, and a lower number is no error.
     * Neither is an untrusted signature, if another of the lists has a trusted one. */
    PUBLISHED_ADD
};

/* Merge the lists in the PEM text `offered` into *set. A list is accepted only if a CA in the file
 * opt->cacert has signed it, and its CRL number is higher than that of the CA's lists in *set and
 * in the file opt->clients.crl. It then replaces the CA's list in the set. Whatever its number, a
 * list is accepted and kept while no other revokes the same keys (core/crypto/key_serial.h).
 *
 * If a list is accepted, *set becomes a new set, and the caller still owns the old one. That can
 * also happen when the call fails because of another list: with RC_MALFORMED for a damaged text,
 * RC_PERMISSION for a missing or untrusted signature, or RC_EXISTS for a lower number. This
 * function reads files. */
MUST_USE enum rc published_merge(struct published **set, struct slice offered,
                                 const struct tls_options *opt, enum published_mode mode,
                                 struct err *err);

/* Apply a set to all handshakes from now on, in place of the previous set. The set is not borrowed.
 * Call tls_close_untrusted to apply it to open connections. */
void published_use(struct tls *t, const struct published *p);

/* Return whether the set in use or the CRL file revokes the first certificate of a PEM text. Any
 * thread may call this function, which reads the file. */
bool published_is_revoked(const struct tls *t, struct slice pem);

/* Call fn with each issuer's name and the highest number of its lists in use, including those of
 * the CRL file. */
void published_numbers(const struct tls *t,
                       void (*fn)(void *arg, const char *issuer, uint64_t number), void *arg);

#endif
