/* policy - how each command combines the sources of its settings (docs/reference/connecting.md). */
#ifndef MOAT_SETUP_CONNECT_POLICY_H
#define MOAT_SETUP_CONNECT_POLICY_H

#include <stdbool.h>

#define CONNECT_POLICY_NAMES_MAX 5

struct connect_policy {
    /* Read every ETCDCTL_ variable, and warn about unknown ones. Otherwise, only the settings in
     * `variables` are read from the environment. */
    bool all_variables;
    const char *variables[CONNECT_POLICY_NAMES_MAX];
    bool conflicts; /* as in etcdctl, setting both a flag and its variable is an error */
    /* If one of these settings has a flag, none of them is read from a variable. */
    const char *together[CONNECT_POLICY_NAMES_MAX];
    bool ignore_empty_flags;
    enum {
        CONNECT_DIRECTORY_NEVER,
        CONNECT_DIRECTORY_FOR_ITS_CLUSTER, /* unless an endpoint is outside its cluster */
        CONNECT_DIRECTORY_IF_NOTHING_SET,
        /* If it lists connect_sources.url. CA files beside the certificate precede its own. */
        CONNECT_DIRECTORY_FOR_URL,
    } directory;
};

extern const struct connect_policy connect_policy_ctl;     /* also doctor and access */
extern const struct connect_policy connect_policy_etcdctl; /* also ctl's offline commands */
extern const struct connect_policy connect_policy_backup;
extern const struct connect_policy connect_policy_probe;
extern const struct connect_policy connect_policy_tls_without_flags; /* doctor tls */
extern const struct connect_policy connect_policy_tls_with_flags;
extern const struct connect_policy connect_policy_no_variables; /* verify and ctl env */
extern const struct connect_policy connect_policy_flags_only;   /* doctor tls --server */

#endif
