/* switches - parses the command line of ssh(1), which may also contain the caller's long options.
 *
 * Most switches are converted to the equivalent ssh_config setting. Switches may come before or
 * after the destination. The first other word after the destination starts the remote command. */
#ifndef MOAT_SSH_CONFIG_SWITCHES_H
#define MOAT_SSH_CONFIG_SWITCHES_H

#include "ssh/config/client.h"

struct sshconf_switches {
    struct sshconf_query query;        /* its destination may be NULL */
    const char *command;               /* the remote command's words joined by spaces, or NULL */
    struct sshconf_texts long_options; /* the long options and their values, one word per entry */
    const struct address *stdio;       /* -W */
    const char *log_file;              /* -E */
    const char *question;              /* -Q */
    unsigned verbosity;                /* number of -v switches */
    bool print;                        /* -G */
    bool version;                      /* -V */
};

/* Parse a NULL-terminated argument list. has_value receives the name of a long option without
 * dashes, and returns true if the option takes the next word as its value. The result is allocated
 * in the arena and borrows the words. */
MUST_USE enum rc sshconf_switches_parse(char *const *words, bool (*has_value)(const char *name),
                                        struct arena *arena, struct sshconf_switches *out,
                                        struct err *err);

/* Append an ssh_config setting after those from the command line. The value may contain any
 * characters. */
void sshconf_switches_set(struct sshconf_switches *s, struct arena *arena, const char *keyword,
                          const char *value);

#endif
