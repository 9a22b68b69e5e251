/* resolve - chooses a command's connection settings from their sources, according to its policy.
 *
 * It never changes the environment or the command's flags, and prints nothing. */
#ifndef MOAT_SETUP_CONNECT_RESOLVE_H
#define MOAT_SETUP_CONNECT_RESOLVE_H

#include "core/cli/command.h"
#include "setup/connect/origins.h"
#include "setup/connect/policy.h"
#include "setup/connect/settings.h"

/* The table of all settings, and the prefix of their variables. */
extern const struct program connect_program;

/* A server on this machine, which is used if no other source names one. */
struct connect_fallback {
    const char *endpoints; /* comma-separated; NULL if there is no such server */
    const char *cacert;    /* each file is "" if unknown */
    const char *cert;
    const char *key;
    bool preferred; /* its endpoints precede those of the client directory */
    bool stranger;  /* another user runs it */
};

struct connect_value {
    const char *name;
    const char *text;
};

/* Values and flags that are not connection settings are ignored. */
struct connect_sources {
    /* The values of a settings file. They come first, because the file's reader has already
     * overridden them with flags and variables, and has validated the result. */
    const struct connect_value *file;
    size_t file_n;
    const struct flag_values *flags;
    const char *directory; /* the client directory; NULL selects the default one */
    const char *url;       /* for CONNECT_DIRECTORY_FOR_URL */
    struct connect_fallback fallback;
    bool all_members; /* the command contacts every member, so it first updates an SSH route */
    /* Optional: as in struct bastion_options. On the route, it also selects `one_attempt`. */
    const char *(*avoid)(void *arg, const char *host);
    void *avoid_arg;
    bool renews_later; /* on the route, the command calls connect_renew for that update */
};

/* Return the name of the setting for a command's flag: "key" for "cert-key". */
const char *connect_setting_name(const char *flag);

/* Returns RC_INVALID if a flag conflicts with its variable, and RC_CORRUPT if a client directory is
 * needed but damaged. Call connect_choice_fini afterwards, even on failure. */
MUST_USE enum rc connect_resolve(const struct connect_sources *from,
                                 const struct connect_policy *policy, struct connect_choice *out,
                                 struct err *err);

/* Turn a choice into settings that point into it, and whose file names are not NULL. This looks up
 * any SRV records. Returns RC_NOT_FOUND if that fails, and RC_INVALID for an invalid flag. */
MUST_USE enum rc connect_complete(struct connect_choice *c, struct blocking_loop *loop,
                                  struct connect_settings *out, struct err *err);

/* If the settings use the client directory's SSH route, renew the directory, and update the
 * endpoints that came from it. The renewal uses the loop's SSH sessions, so it adds no login. */
void connect_renew(struct connect_choice *c, struct blocking_loop *loop,
                   struct connect_settings *s);

/* Return only the SSH settings of connect_complete. */
struct bastion_options connect_ssh_options(const struct connect_choice *c);

#endif
