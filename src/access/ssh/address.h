/* address - the addresses in `reach:` and `listen:`, and in questions about them.
 *
 * An address is HOST:PORT or unix:PATH. The port may be "*", and the host and the path may contain
 * "*". A port without a host means localhost. ACCOUNT/ADDRESS names the tunnel endpoint of one
 * account. A parsed address has no character that could end a quoted string or a list item in
 * authorized_keys, sshd_config or YAML. */
#ifndef MOAT_ACCESS_SSH_ADDRESS_H
#define MOAT_ACCESS_SSH_ADDRESS_H

#include "core/base/arena.h"
#include "core/base/err.h"
#include "core/text/address.h"

#define ACCESS_ACCOUNT_MAX 64  /* bytes in the name of an account */
#define ACCESS_ADDRESS_MAX 200 /* bytes in the text of an address */

enum access_forward {
    ACCESS_REACH,  /* ssh -L, -W, -J or -D */
    ACCESS_LISTEN, /* ssh -R */
    ACCESS_FORWARD_COUNT
};

struct access_address {
    const char *account; /* NULL unless the text starts with ACCOUNT/ */
    struct address addr; /* normalized; port 0 means every port */
    const char *host;    /* the host before normalization, or the path */
    const char *text;    /* the normalized form, with the account */
    const char *rule;    /* for people, such as "reach: localhost:2379" */
    unsigned line;
};

const char *access_forward_name(enum access_forward forward); /* "reach" or "listen" */

/* The errors of both functions give only the reason. */
MUST_USE enum rc access_account_check(struct slice name, struct err *err);
MUST_USE enum rc access_address_parse(struct arena *a, struct slice text,
                                      enum access_forward forward, struct access_address *out,
                                      struct err *err);

/* Like address_format, but port 0 is written as "*". */
const char *access_address_format(const struct address *p, char out[ADDRESS_TEXT_MAX]);

bool access_address_is_literal(const struct address *p); /* it has no wildcard */
/* Return true if the host or the path has a wildcard, but is not just "*". */
bool access_address_is_partial(const struct address *p);
/* Return true if the pattern matches a literal, normalized address. */
bool access_address_covers(const struct address *pattern, const struct address *literal);
/* Return false if no address matches both patterns. The result true is exact unless both patterns
 * are partial. */
bool access_address_may_overlap(const struct address *x, const struct address *y);

/* Refuse a normalized address or pattern that reaches localhost under a name that the servers'
 * rules treat as another host, such as 0.0.0.0. */
MUST_USE enum rc access_address_check_reach(const struct address *p, struct err *err);

#endif
