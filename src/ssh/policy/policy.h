/* policy - parses the hub's policy file, in which the administrator allows more than OpenSSH's
 * files can express (moat-hub(8), POLICY).
 *
 * grants: [{endpoint: 'tun/localhost:8001', to: 'account:tyler'}]
 * owners: [{endpoint: 'tun/localhost:*', to: 'account:tun'}]
 * publish: ['tyler/unix:/home/tyler/web.sock']
 * pool: ['tun/localhost:8080']
 * reserve: ['localhost:2379']
 * limits: [{to: 'account:tun', bandwidth: 1M, channels: 64}]
 *
 * All sections except `limits` are applied by ssh/policy/reach.h. */
#ifndef MOAT_SSH_POLICY_POLICY_H
#define MOAT_SSH_POLICY_POLICY_H

#include "core/text/address.h"
#include "ssh/config/files.h"
#include "ssh/config/lines.h"

/* maximum number of rules in the policy file; each pair of tunnel endpoint and `to` is one rule */
#define PERMIT_POLICY_RULES_MAX 65536
#define PERMIT_POLICY_DEPTH_MAX 8 /* maximum nesting of YAML lists and mappings */

struct yml_node;

enum permit_section {
    PERMIT_GRANTS,
    PERMIT_OWNERS,
    PERMIT_PUBLISH,
    PERMIT_POOL,
    PERMIT_RESERVE,
    PERMIT_LIMITS,
    PERMIT_SECTION_COUNT
};

/* Limits for one key in one account, summed over its sessions. 0 means that the policy sets no
 * value. */
struct permit_limits {
    uint64_t bandwidth; /* bytes per second, in each direction */
    uint32_t channels;
    uint32_t endpoints;
    uint32_t sessions;
    uint64_t memory; /* bytes buffered in the hub for slow readers */
};

struct permit_rule {
    const struct permit_rule *next;
    struct sshconf_at at;
    const char *text;    /* the rule formatted as one line */
    const char *account; /* pattern for the tunnel endpoint's account; NULL if the rule has none */
    struct address addr; /* a normalized address pattern; port 0 matches every port */
    const char *to_account; /* an account pattern; NULL matches any account */
    const char *to_key;     /* a fingerprint; NULL matches any key */
    struct permit_limits limits;
    const char *host; /* the host of `addr` before normalization */
};

/* A zeroed struct means that there is no policy file. The struct may be moved. */
struct permit_policy {
    const struct permit_rule *rules[PERMIT_SECTION_COUNT]; /* in file order */
    const char *path;                                      /* NULL if there is no policy file */
    struct slice text;                                     /* the file contents that were parsed */
    struct arena arena;
};

/* Read and parse a policy file. Error messages start with file:line:column. */
MUST_USE enum rc permit_policy_read(struct sshconf_files *files, const char *path,
                                    struct permit_policy *out, struct err *err);
MUST_USE enum rc permit_policy_parse(const char *path, struct slice text, struct permit_policy *out,
                                     struct err *err);
/* Read a policy that is a mapping inside another YAML file. The result has no `text`. */
MUST_USE enum rc permit_policy_of_yaml(const char *path, const struct yml_node *mapping,
                                       struct permit_policy *out, struct err *err);
void permit_policy_fini(struct permit_policy *p);

/* Return true if the policy rule's `to` field matches this key in this account. */
bool permit_rule_is_for(const struct permit_rule *r, const char *account, const char *key);

/* Return the limits for a key. Each limit comes from the first matching rule that sets it. */
struct permit_limits permit_policy_limits(const struct permit_policy *p, const char *account,
                                          const char *key);

/* Return true if the text is "SHA256:" followed by 43 base64 characters. */
bool permit_is_fingerprint(struct slice text);

#endif
