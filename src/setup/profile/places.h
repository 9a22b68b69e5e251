/* places - the default locations of a member's files, the CA directory and the client directory.
 *
 * The home directory is $HOME or, if that is not set (as in a system service), the account's home
 * directory. As the XDG specification requires, XDG variables with relative paths are ignored.
 * All returned paths are absolute, and the caller frees them. Nothing is created. */
#ifndef MOAT_SETUP_PROFILE_PLACES_H
#define MOAT_SETUP_PROFILE_PLACES_H

#include "core/base/err.h"

#include <stdbool.h>

#define PLACES_SYSTEM_CONFIG "/etc/moat/moat.yaml"
#define PLACES_SYSTEM_PKI    "/etc/moat/pki"
#define PLACES_SYSTEM_DATA   "/var/lib/moat"
#define PLACES_SYSTEM_CA     "/var/lib/moat-ca"
#define PLACES_PLAN_FILE     "setup.json" /* in the directory of a member's moat.yaml */

struct places {
    bool system; /* the machine-wide locations are used: the caller is root and gave no directory */
    char *dir;   /* the member's directory; NULL if `system` is set */
    char *config;
    char *pki;
    char *data;
    char *ca; /* where `moat init` creates the CA directory */
};

/* Find the locations for the member `name`. dir is the value of --dir, or NULL or "" if it was not
 * given. Returns RC_NOT_FOUND if a home directory is needed and there is none. */
MUST_USE enum rc places_init(struct places *p, const char *dir, const char *name, struct err *err);
void places_fini(struct places *p);

/* Return true if data_dir belongs to a member that `moat init` or `moat join` has set up. */
bool places_has_plan(const char *data_dir);

/* Return ${XDG_STATE_HOME:-~/.local/state}/moat, or NULL if there is no home directory. */
char *places_state_dir(void);

/* Return $MOAT_CLIENT_DIR or else ${XDG_CONFIG_HOME:-~/.config}/moat, or NULL if there is no home
 * directory. */
char *places_client_dir(void);

/* Return the CA directory that `moat init` creates for this account without --dir, or NULL if there
 * is no home directory. */
char *places_default_ca(void);

/* Return path as an absolute path without trailing slashes. The path need not exist. */
char *places_absolute(const char *path);

#endif
