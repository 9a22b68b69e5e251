/* options - what a hub is started with, and where its own files are. */
#ifndef MOAT_SSH_HUB_OPTIONS_H
#define MOAT_SSH_HUB_OPTIONS_H

#include "ssh/config/server.h"

struct hub_options {                 /* {0} with what was given; NULL: it was not */
    struct sshconf_server_args args; /* -f, -o, -p, -h, --strict-openssh */
    const char *policy;
    const char *state_dir; /* has the names of endpoints, and the audit log */
    const char *control;   /* a socket */
    const char *metrics;   /* HOST:PORT */
    const char *log_file;
    bool log_to_stderr;
    bool foreground;
    const char *config_path, *policy_path; /* absolute, for commands that run elsewhere */
    struct arena arena;
};

/* Fill in the absolute paths, state_dir and control. The last two follow from the path of the
 * configuration, so whoever knows that finds them (moat-hub(8), FILES). */
void hub_options_complete(struct hub_options *opt);
/* Other places for both, which follow from -p and -o, too: for a second hub with the same file. */
void hub_options_use_alternate_paths(struct hub_options *opt);
void hub_options_fini(struct hub_options *opt);

/* Make state_dir, unless it is there. RC_PERMISSION: another user may have put it there. */
MUST_USE enum rc hub_options_make_state(const struct hub_options *opt, struct err *err);

#endif
