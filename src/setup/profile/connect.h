/* connect - decides whether the client directory supplies a command's connection settings.
 *
 * Flags and their variables take precedence, each on its own. The directory applies only to its own
 * cluster: if a command names another endpoint, it behaves as if there were no directory, and the
 * certificate is not presented. */
#ifndef MOAT_SETUP_PROFILE_CONNECT_H
#define MOAT_SETUP_PROFILE_CONNECT_H

#include "core/cli/flags.h"
#include "setup/profile/profile.h"

struct profile_use { /* {0} is empty */
    struct profile profile;
    bool applies;   /* the command addresses the directory's cluster */
    bool endpoints; /* the endpoints are the directory's, because the command named none */
    bool identity;  /* the command presents the directory's certificate */
    /* Why an existing directory does not apply; the text is empty if there is no directory. */
    struct err unused;
};

/* Fill in the flags that were not set from the default client directory. The command must have the
 * flags cacert, cert and key, and either endpoints or endpoint; ssh-url and ssh-id are filled in if
 * they exist. Call it after environment_apply. `variable` is the environment variable that may have
 * set the endpoints, or NULL. Call profile_use_fini afterwards, even on failure.
 *
 * Having no directory is not an error. A damaged one is an error only if the command needs it. If
 * an https endpoint is not listed in the directory and the command has no TLS settings, this
 * briefly asks the cluster whether the endpoint is a new member. */
MUST_USE enum rc profile_apply_flags(struct profile_use *use, struct flag_values *flags,
                                     const char *variable, struct err *err);
void profile_use_fini(struct profile_use *use);

#endif
