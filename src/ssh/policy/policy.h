/* policy - what the hub's administrator allows beyond OpenSSH's files (moat-hub(8), POLICY).
 *
 *     grants:  [{endpoint: 'tun/localhost:8001', to: 'account:tyler'}]
 *     owners:  [{endpoint: 'tun/localhost:*', to: 'account:tun'}]
 *     publish: ['tyler/unix:/home/tyler/web.sock']
 *     pool:    ['tun/localhost:8080']
 *     reserve: ['localhost:2379']
 *     limits:  [{to: 'account:tun', bandwidth: 1M, channels: 64}]
 *
 * ssh/policy/reach.h gives all but the limits their meaning. */
#ifndef MOAT_SSH_POLICY_POLICY_H
#define MOAT_SSH_POLICY_POLICY_H

#include "core/text/address.h"
#include "ssh/config/files.h"
#include "ssh/config/lines.h"

#define PERMIT_POLICY_RULES_MAX 65536 /* in all sections: each pair of endpoint and `to` */
#define PERMIT_POLICY_DEPTH_MAX 8     /* lists and mappings in each other */

enum permit_section {
    PERMIT_GRANTS,
    PERMIT_OWNERS,
    PERMIT_PUBLISH,
    PERMIT_POOL,
    PERMIT_RESERVE,
    PERMIT_LIMITS,
    PERMIT_SECTION_COUNT
};

struct permit_limits {  /* of one key in one account, over all its sessions. 0: none is written */
    uint64_t bandwidth; /* bytes a second, in each direction */
    uint32_t channels;
    uint32_t endpoints;
    uint32_t sessions;
    uint64_t memory; /* bytes that wait in the hub for slow readers */
};

struct permit_rule {
    const struct permit_rule *next;
    struct sshconf_at at;
    const char *text;       /* the rule in one line */
    const char *account;    /* a pattern for the endpoint's account; NULL: none is written */
    struct address addr;    /* normalized; a pattern, in which port 0 is every port */
    const char *to_account; /* a pattern; NULL: any */
    const char *to_key;     /* a fingerprint; NULL: any */
    struct permit_limits limits;
    const char *host; /* of the place, before it was normalized */
};

struct permit_policy { /* {0}: there is no file. It may be moved. */
    const struct permit_rule *rules[PERMIT_SECTION_COUNT]; /* in the file's order */
    const char *path;                                      /* NULL: there is no file */
    struct slice text;                                     /* from which the rules were read */
    struct arena arena;
};

/* err begins with file:line:column. */
MUST_USE enum rc permit_policy_read(struct sshconf_files *files, const char *path,
                                    struct permit_policy *out, struct err *err);
MUST_USE enum rc permit_policy_parse(const char *path, struct slice text, struct permit_policy *out,
                                     struct err *err);
void permit_policy_fini(struct permit_policy *p);

/* Does its `to` mean this key in this account? */
bool permit_rule_is_for(const struct permit_rule *r, const char *account, const char *key);

/* Each from the first rule for this key that has it. */
struct permit_limits permit_policy_limits(const struct permit_policy *p, const char *account,
                                          const char *key);

/* "SHA256:" and 43 letters of base64? */
bool permit_is_fingerprint(struct slice text);

#endif
