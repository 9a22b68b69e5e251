/* switches - the command line of ssh(1), with long options of the caller's among them.
 *
 * Most switches are short for a setting, and become one. They may stand before and behind the
 * destination; the next word that is none begins the command. */
#ifndef MOAT_SSH_CONFIG_SWITCHES_H
#define MOAT_SSH_CONFIG_SWITCHES_H

#include "ssh/config/client.h"

struct sshconf_switches {
    struct sshconf_query query;        /* its destination may be NULL */
    const char *command;               /* its words, with blanks between; NULL: none */
    struct sshconf_texts long_options; /* with their values, word by word */
    const struct address *stdio;       /* -W */
    const char *log_file;              /* -E */
    const char *question;              /* -Q */
    unsigned verbosity;                /* how many -v */
    bool print;                        /* -G */
    bool version;                      /* -V */
};

/* has_value: is the next word this long option's? It is given the name without dashes. The result
 * lives in the arena, and borrows the words, which end with NULL. */
MUST_USE enum rc sshconf_switches_parse(char *const *words, bool (*has_value)(const char *name),
                                        struct arena *arena, struct sshconf_switches *out,
                                        struct err *err);

/* Add a setting behind all others, whatever its value has in it. */
void sshconf_switches_set(struct sshconf_switches *s, struct arena *arena, const char *keyword,
                          const char *value);

#endif
