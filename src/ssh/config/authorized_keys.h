/* authorized_keys - parses one line of an authorized_keys or principals file (sshd(8),
 * AUTHORIZED_KEYS FILE FORMAT):
 *
 * restrict,port-forwarding,permitopen="localhost:2379" ssh-ed25519 AAAAC3Nz... ann@laptop
 *
 * As an extension to OpenSSH, permitopen and permitlisten may be "none", "any" or "unix:…". */
#ifndef MOAT_SSH_CONFIG_AUTHORIZED_KEYS_H
#define MOAT_SSH_CONFIG_AUTHORIZED_KEYS_H

#include "core/base/buf.h"
#include "ssh/config/diagnostics.h"
#include "ssh/config/permits.h"

/* All zero for a line without options. Strings that are not set are NULL. */
struct sshconf_key_options {
    bool restricted; /* the line has "restrict", even if later options undo parts of it */
    /* true if port forwarding is disabled: "restrict" sets this, "port-forwarding" clears it */
    bool no_port_forwarding;
    bool no_pty;
    bool cert_authority;
    bool no_touch_required;
    bool verify_required;
    struct sshconf_permits open;
    struct sshconf_permits listen;
    const char *command;
    const char *from;       /* from= address patterns (ssh/proto/pattern.h) */
    const char *principals; /* the principals= option, comma-separated */
    uint64_t expiry_s;      /* last valid second, in Unix time; 0 means no expiry */
};

struct sshconf_authorized {
    struct sshconf_at at;
    struct sshconf_key_options options;
    struct slice subject; /* the key's blob, or the principal's name */
    const char *comment;
};

/* Parse one line. The result is allocated in the arena, except that at.file is borrowed. With
 * `strict`, only OpenSSH's syntax is accepted.
 *
 * On failure the line is unusable, and err gives the reason without file and line number, such as
 * "bad key options: invalid permission port …". If only the options are invalid, the other fields
 * of `out` are still set. RC_UNSUPPORTED means that sshd might accept this line, so a later line
 * for the same key or certificate must not be used in its place. */
MUST_USE enum rc sshconf_authorized_key(struct slice line, struct sshconf_at at, bool strict,
                                        struct arena *arena, struct sshconf_authorized *out,
                                        struct err *err);
MUST_USE enum rc sshconf_authorized_principal(struct slice line, struct sshconf_at at, bool strict,
                                              struct arena *arena, struct sshconf_authorized *out,
                                              struct err *err);

/* Add warnings about key options that do not have the effect that they appear to have. */
void sshconf_authorized_review(const struct sshconf_authorized *line, struct sshconf_notes *notes);

/* Return true if the command is `echo 'TEXT'`, optionally followed by `; exit`. *text is then set
 * to TEXT, pointing into `command`. */
bool sshconf_command_echoes(const char *command, struct slice *text);

#endif
