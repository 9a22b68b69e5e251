/* targets - the forwards that a probe tries. Private to this folder. */
#ifndef MOAT_ACCESS_SSHPROBE_TARGETS_H
#define MOAT_ACCESS_SSHPROBE_TARGETS_H

#include "ssh/proto/rights.h"

/* Of several targets with one address, the one with the later origin is kept. */
enum target_origin {
    TARGET_DERIVED, /* from another target; reported only if it is not simply denied */
    TARGET_HUB,     /* the hub listed it among the key's rules; never connected to */
    TARGET_NAMED,   /* by the access file or the command line, or tried by every probe */
};

struct target {
    struct ssh_forward forward; /* the name may have wildcards, and port 0 means every port */
    enum target_origin origin;
};

struct targets { /* {0} is empty. */
    struct target *v;
    size_t n;
    size_t capacity;
};

void targets_fini(struct targets *t);

/* Add a forward. For a named one, also add the wildcard rules that would cover it, and the opposite
 * direction if the address is on the server itself. */
void targets_add(struct targets *t, const struct ssh_forward *f, enum target_origin origin);
/* Add the forwards that every probe tries, remove duplicates, and sort: local forwards first, and
 * a wildcard before the addresses that it covers. */
void targets_finish(struct targets *t);

bool target_is_literal(const struct address *addr);
/* Return true if the host or the path is just "*". */
bool target_is_any(const struct address *addr);
/* Return an address that the pattern matches and that no narrower rule is likely to match. */
struct address target_sample(const struct address *pattern);
/* Return a second address of the pattern, with other text in place of the wildcards. */
struct address target_other_sample(const struct address *pattern);

#endif
