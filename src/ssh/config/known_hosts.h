/* known_hosts - the keys that hosts are known by (sshd(8), SSH_KNOWN_HOSTS FILE FORMAT).
 *
 *     [@revoked | @cert-authority] NAME,PATTERN,!PATTERN… ssh-ed25519 AAAAC3Nz… comment
 *
 * A name is a host's, in lower case, or "[host]:port" for other ports than 22. One name alone may
 * be hashed. */
#ifndef MOAT_SSH_CONFIG_KNOWN_HOSTS_H
#define MOAT_SSH_CONFIG_KNOWN_HOSTS_H

#include "ssh/config/lines.h"
#include "ssh/proto/key.h"

#define KNOWN_HOSTS_LOCK_MS 5000u /* for another process to finish its change */

enum known_host_kind {
    KNOWN_HOST_KEY,
    KNOWN_HOST_AUTHORITY,
    KNOWN_HOST_REVOKED,
    /* These have a flaw. */
    KNOWN_HOST_UNUSABLE, /* a key that moat cannot use: the host is known, so it is not a new one */
    KNOWN_HOST_BAD_REVOCATION, /* a damaged @revoked line: any key may be the one it means */
    KNOWN_HOST_SKIPPED,
};

struct known_host {
    enum known_host_kind kind;
    struct sshconf_at at;
    struct slice names;
    struct ssh_key key; /* {0} if it cannot be read */
    const char *flaw;   /* why the line is not used; static */
    bool is_bad;        /* the flaw is a mistake in the file, not an outdated key */
    bool is_utf16;      /* sshconf_utf16_command removes the flaw */
};

struct known_hosts { /* the lines for one name; {0} has none */
    struct known_host *at;
    size_t n;
    struct arena arena;
};

char *known_hosts_name(const char *host, uint16_t port); /* to be freed */

/* Add a file's lines for this name; NULL: all. They borrow file and text. Lines that name no host,
 * or are not text, are added for every name, with a flaw. */
void known_hosts_collect(struct known_hosts *k, const char *name, const char *file,
                         struct slice text);
void known_hosts_fini(struct known_hosts *k);

/* The first line of this kind with this key; key NULL: with any. NULL: there is none. */
const struct known_host *known_hosts_find(const struct known_hosts *k, enum known_host_kind kind,
                                          const struct ssh_key *key);
bool known_host_has_patterns(const struct known_host *h);

/* Changes. Processes of ours take turns at them, and no reader finds half of one. */

/* Append a line, unless there is such a one. The file and its directory are made if need be. */
MUST_USE enum rc known_hosts_add(const char *path, const char *name, const struct ssh_key *key,
                                 bool hashed, struct err *err);
/* Take the name off the plain lines with this key that have no patterns; a line goes with its last
 * name. All else stays byte for byte. */
MUST_USE enum rc known_hosts_remove(const char *path, const char *name, const struct ssh_key *key,
                                    struct err *err);

#endif
