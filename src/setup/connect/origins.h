/* origins - the chosen value of each connection setting, and the source that supplied it.
 *
 * A setting has the name of its flag in `moat ctl`. */
#ifndef MOAT_SETUP_CONNECT_ORIGINS_H
#define MOAT_SETUP_CONNECT_ORIGINS_H

#include "core/cli/flags.h"
#include "setup/profile/profile.h"

enum connect_origin {
    CONNECT_DEFAULT,
    CONNECT_FILE,
    CONNECT_FLAG,
    CONNECT_VARIABLE,
    CONNECT_DIRECTORY,
    CONNECT_FALLBACK,
};

struct connect_choice { /* {0} is empty */
    /* A value is `changed` if `moat ctl` would need a flag to get it. */
    struct flag_values values;
    enum connect_origin origins[FLAGS_MAX];
    struct connect_directory {
        struct profile profile;
        bool applies;      /* the command addresses the directory's cluster */
        bool identity;     /* the command presents the directory's certificate */
        struct err unused; /* why an existing directory does not apply */
    } directory;
    bool dnssec;         /* the endpoints are from SRV records that DNSSEC has validated */
    struct buf warnings; /* lines that the command should print on standard error */
    struct arena arena;
};
void connect_choice_fini(struct connect_choice *c);

/* Set a value, unless an earlier source has set it or the text is invalid for its type. */
void connect_supply(struct connect_choice *c, const char *name, const char *text,
                    enum connect_origin origin);

enum connect_origin connect_origin(const struct connect_choice *c, const char *name);
bool connect_is_set(const struct connect_choice *c, const char *name);
/* Return a string setting, or NULL if no source has set it. */
const char *connect_given(const struct connect_choice *c, const char *name);
/* Return true if any setting has this origin. */
bool connect_uses(const struct connect_choice *c, enum connect_origin origin);
/* Return true if the command connects through the client directory's SSH route. */
bool connect_uses_route(const struct connect_choice *c);
/* Return true if no source has named a server, so that the default endpoint is used. */
bool connect_is_guess(const struct connect_choice *c);

/* Return a phrase such as "the command line and the client directory /a". `fallback` is the file or
 * process that holds the settings of the fallback server. */
const char *connect_describe_sources(struct connect_choice *c, const char *fallback);

/* For suggested commands: return true if `moat ctl` needs a flag to get the same endpoints. */
bool connect_needs_endpoints_flag(const struct connect_choice *c);
/* Return the other flags that `moat ctl` needs, quoted, each after a space. Passwords and tokens
 * are left out, because reports get shared. */
const char *connect_repeat_flags(struct connect_choice *c);

#endif
