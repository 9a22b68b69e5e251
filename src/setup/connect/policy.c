#include "setup/connect/policy.h"

const struct connect_policy connect_policy_ctl = {
    .all_variables = true, .conflicts = true, .directory = CONNECT_DIRECTORY_FOR_ITS_CLUSTER};

const struct connect_policy connect_policy_etcdctl = {.all_variables = true, .conflicts = true};

const struct connect_policy connect_policy_backup = {
    .all_variables = true, .directory = CONNECT_DIRECTORY_FOR_ITS_CLUSTER};

/* Mixing sources would probe an identity that the operator did not name. */
const struct connect_policy connect_policy_probe = {
    .variables = {"cacert", "cert", "key", "user", "password"},
    .together = {"cert", "key", "user", "password"},
    .ignore_empty_flags = true,
    .directory = CONNECT_DIRECTORY_FOR_URL};

const struct connect_policy connect_policy_tls_without_flags = {
    .variables = {"endpoints", "cacert", "cert", "key"},
    .directory = CONNECT_DIRECTORY_IF_NOTHING_SET};

/* A check of files must not depend on a server that ETCDCTL_ENDPOINTS happens to name. */
const struct connect_policy connect_policy_tls_with_flags = {.variables = {"cacert", "cert", "key"},
                                                             .together = {"cert", "key"}};

const struct connect_policy connect_policy_no_variables = {
    .directory = CONNECT_DIRECTORY_FOR_ITS_CLUSTER,
};

const struct connect_policy connect_policy_flags_only = {.directory = CONNECT_DIRECTORY_NEVER};
