/* authorized_keys - a line of that file, or of a file of principals (sshd(8), AUTHORIZED_KEYS FILE
 * FORMAT):
 *
 *     restrict,port-forwarding,permitopen="localhost:2379" ssh-ed25519 AAAAC3Nz... ann@laptop
 *
 * Beyond OpenSSH, permitopen and permitlisten may be "none", "any" or "unix:…". */
#ifndef MOAT_SSH_CONFIG_AUTHORIZED_KEYS_H
#define MOAT_SSH_CONFIG_AUTHORIZED_KEYS_H

#include "core/base/buf.h"
#include "ssh/config/diagnostics.h"
#include "ssh/config/permits.h"

struct sshconf_key_options { /* {0}: a line without options. Texts that were not given are NULL. */
    bool restricted;         /* "restrict" stands there, whatever follows it */
    bool no_port_forwarding; /* in the end: "restrict" sets it, "port-forwarding" clears it */
    bool no_pty;
    bool cert_authority;
    bool no_touch_required;
    bool verify_required;
    struct sshconf_permits open;
    struct sshconf_permits listen;
    const char *command;
    const char *from;       /* patterns (ssh/proto/pattern.h) */
    const char *principals; /* with commas between */
    uint64_t expiry_s;      /* since 1970: the last second in which it is good; 0: for ever */
};

struct sshconf_authorized {
    struct sshconf_at at;
    struct sshconf_key_options options;
    struct slice subject; /* the key's blob, or the principal's name */
    const char *comment;
};

/* All of the result lives in the arena, but at.file is borrowed. strict: OpenSSH's syntax alone.
 * A failure means that the line is dead, and err says why, without the place: "bad key options:
 * invalid permission port …". If only the options are bad, out has all but them.
 * RC_UNSUPPORTED: sshd may use this line, so a later line for the same key or certificate must not
 * count in its place. */
MUST_USE enum rc sshconf_authorized_key(struct slice line, struct sshconf_at at, bool strict,
                                        struct arena *arena, struct sshconf_authorized *out,
                                        struct err *err);
MUST_USE enum rc sshconf_authorized_principal(struct slice line, struct sshconf_at at, bool strict,
                                              struct arena *arena, struct sshconf_authorized *out,
                                              struct err *err);

/* Warn of options that cannot do what they seem to. */
void sshconf_authorized_review(const struct sshconf_authorized *line, struct sshconf_notes *notes);

/* Is this command `echo 'TEXT'`, maybe with `; exit` behind it? Then text is a part of it. */
bool sshconf_command_echoes(const char *command, struct slice *text);

#endif
