/* options - the hub's command-line options, and the default paths of its own files. */
#ifndef MOAT_SSH_HUB_OPTIONS_H
#define MOAT_SSH_HUB_OPTIONS_H

#include "ssh/config/server.h"

/* The packaged service uses the default state directory, so that `moat hub status` needs no flag.
 */
#define HUB_SERVICE_CONFIG "/etc/moat/hub.conf"
#define HUB_SERVICE_POLICY "/etc/moat/hub-policy.yaml"
#define HUB_OWN_CONFIG     "hub.conf" /* in the state directory of a hub that moat has configured */

struct hub_options {                 /* Options that were not given are zero or NULL. */
    struct sshconf_server_args args; /* -f, -o, -p, -h, --strict-openssh */
    const char *policy;
    const char *state_dir; /* holds the names file and the audit log */
    const char *control;   /* path of the control socket */
    const char *metrics;   /* HOST:PORT */
    const char *log_file;
    bool log_to_stderr;
    bool foreground;
    /* absolute paths, for commands that run in another directory */
    const char *config_path, *policy_path, *state_path;
    struct arena arena;
};

/* Fill in the absolute paths, state_dir and control. The last two are derived from the
 * configuration file's path, so any command that knows that path can find them (moat-hub(8),
 * FILES). */
void hub_options_complete(struct hub_options *opt);
/* Derive different paths for state_dir and control, from -p and -o as well, so that a second hub
 * can run with the same configuration file. */
void hub_options_use_alternate_paths(struct hub_options *opt);
/* For a stopped hub with enrolled keys, select the files with which `moat hub invite` starts it,
 * unless -f was given. Returns true if the hub has enrolled keys. */
bool hub_options_use_enrolled(struct hub_options *opt);
void hub_options_fini(struct hub_options *opt);

/* Create state_dir if it does not exist. Returns RC_PERMISSION if another user could have created
 * the existing directory. */
MUST_USE enum rc hub_options_make_state(const struct hub_options *opt, struct err *err);

#endif
