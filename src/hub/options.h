/* options - what a hub is started with, and where its own files are. */
#ifndef MOAT_HUB_OPTIONS_H
#define MOAT_HUB_OPTIONS_H

#include "base/arena.h"

#define HUB_CONFIG_DEFAULT "/etc/ssh/sshd_config"

struct hub_options {       /* {0} with what was given; NULL: it was not */
    const char *config;    /* sshd_config */
    const char **settings; /* lines that go before it: -o, and what -p, -h … mean */
    size_t settings_n;
    const char *policy;
    const char *state_dir; /* has the names of endpoints, and the audit log */
    const char *control;   /* a socket */
    const char *metrics;   /* HOST:PORT */
    const char *log_file;
    bool log_to_stderr;
    bool foreground;
    bool strict; /* OpenSSH's matching and forwarding */
    struct arena arena;
};

/* Make all paths absolute, and fill in config, state_dir and control. The latter two follow from
 * the path of the first, so whoever knows that finds them. */
void hub_options_complete(struct hub_options *opt);
void hub_options_fini(struct hub_options *opt);

#endif
