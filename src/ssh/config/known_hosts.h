/* known_hosts - reads and updates known_hosts files (sshd(8), SSH_KNOWN_HOSTS FILE FORMAT).
 *
 * [@revoked | @cert-authority] NAME,PATTERN,!PATTERN… ssh-ed25519 AAAAC3Nz… comment
 *
 * A name is a lower-case host name, or "[host]:port" for a port other than 22. A line with a single
 * name may have that name hashed. */
#ifndef MOAT_SSH_CONFIG_KNOWN_HOSTS_H
#define MOAT_SSH_CONFIG_KNOWN_HOSTS_H

#include "ssh/config/lines.h"
#include "ssh/proto/key.h"

/* how long to wait for another process to finish updating a known_hosts file */
#define KNOWN_HOSTS_LOCK_MS 5000u

enum known_host_kind {
    KNOWN_HOST_KEY,
    KNOWN_HOST_AUTHORITY,
    KNOWN_HOST_REVOKED,
    /* For the remaining kinds, known_host.flaw describes a problem with the line. */
    KNOWN_HOST_UNUSABLE,       /* moat cannot use this key, but the host still counts as known */
    KNOWN_HOST_BAD_REVOCATION, /* a damaged @revoked line, which could refer to any key */
    KNOWN_HOST_SKIPPED,
};

struct known_host {
    enum known_host_kind kind;
    struct sshconf_at at;
    struct slice names;
    struct ssh_key key; /* zeroed if the key cannot be parsed */
    const char *flaw;   /* why the line is not used; a static string */
    bool is_bad;        /* the flaw is a mistake in the file, not an outdated key */
    bool is_utf16;      /* the line is in UTF-16; see sshconf_utf16_command */
};

struct known_hosts { /* The lines that match one host name. A zeroed struct is empty. */
    struct known_host *at;
    size_t n;
    struct arena arena;
};

/* Return the known_hosts name for a host and port. The caller frees it. */
char *known_hosts_name(const char *host, uint16_t port);

/* Add the lines of a file that match `name`, or all lines if `name` is NULL. The entries borrow
 * `file` and `text`. A line that names no host or is not text is added for every name, with its
 * `flaw` set. */
void known_hosts_collect(struct known_hosts *k, const char *name, const char *file,
                         struct slice text);
void known_hosts_fini(struct known_hosts *k);

/* Return the first line of this kind that has this key (any key, if `key` is NULL). Returns NULL if
 * there is none. */
const struct known_host *known_hosts_find(const struct known_hosts *k, enum known_host_kind kind,
                                          const struct ssh_key *key);
bool known_host_has_patterns(const struct known_host *h);

/* The functions below modify a file. moat processes lock the file while they do so, and readers
 * never see a partial update. */

/* Append a line for this name and key, unless one exists. Creates the file and its directory if
 * necessary. */
MUST_USE enum rc known_hosts_add(const char *path, const char *name, const struct ssh_key *key,
                                 bool hashed, struct err *err);
/* Remove `name` from the lines that have this key and have no marker or patterns. A line is deleted
 * when its last name is removed. The rest of the file is unchanged. */
MUST_USE enum rc known_hosts_remove(const char *path, const char *name, const struct ssh_key *key,
                                    struct err *err);

#endif
