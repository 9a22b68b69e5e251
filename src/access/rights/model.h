/* model - users and their rights, as an access file states them or a cluster holds them.
 *
 * A model contains only the rights that were put into it; none is implied, except that root may do
 * everything. Every `line` is a line of the access file, counted from 1, or 0 if the fact is absent
 * or comes from a cluster. All memory belongs to the arena of whoever built the model. */
#ifndef MOAT_ACCESS_RIGHTS_MODEL_H
#define MOAT_ACCESS_RIGHTS_MODEL_H

#include "access/rights/key_set.h"

/* A bit set, as etcd's READ, WRITE and READWRITE. */
enum access_mode {
    ACCESS_READ = 1,       /* `read:` */
    ACCESS_WRITE = 2,      /* `write-only:` */
    ACCESS_READ_WRITE = 3, /* `write:` */
};

struct access_grant {
    struct key_interval keys;
    enum access_mode mode;
    unsigned line;
    struct slice role; /* the cluster's role that holds the permission; empty in a file */
};

enum access_may {
    ACCESS_MAY_ROOT,
    ACCESS_MAY_SNAPSHOT,
    ACCESS_MAY_COMPACT,
    ACCESS_MAY_INSPECT,
    ACCESS_MAY_COUNT
};

enum access_limit {
    ACCESS_LIMIT_BYTES,
    ACCESS_LIMIT_KEYS,
    ACCESS_LIMIT_WRITES,      /* per second */
    ACCESS_LIMIT_WRITE_BYTES, /* per second */
    ACCESS_LIMIT_READS,       /* per second */
    ACCESS_LIMIT_WATCHES,
    ACCESS_LIMIT_LEASES,
    ACCESS_LIMIT_CONNECTIONS,
    ACCESS_LIMIT_COUNT
};

#define ACCESS_UNLIMITED UINT64_MAX /* `unlimited`: the default does not apply */

enum access_switch { ACCESS_UNSET, ACCESS_OFF, ACCESS_ON };

struct access_limits {
    uint64_t value[ACCESS_LIMIT_COUNT]; /* 0: not set; otherwise below 2^63, or ACCESS_UNLIMITED */
    enum access_switch enforce;
    unsigned line;
};

struct access_word {
    struct slice text; /* not empty; has no NUL inside, and is followed by one */
    unsigned line;
};

/* One `ssh:` entry. The file reader checks only its shape; access/ssh checks the values. */
struct access_ssh {
    unsigned line;
    struct access_word account;
    struct access_word key; /* a path relative to the access file, or the public key itself */
    const struct access_word *reach;
    size_t reach_n;
    const struct access_word *listen;
    size_t listen_n;
};

struct access_user {
    struct slice name; /* any bytes; not empty */
    unsigned line;
    const struct access_grant *grants; /* in the order of the file */
    size_t grants_n;
    bool may[ACCESS_MAY_COUNT]; /* as listed; access_user_may also considers root */
    unsigned may_line[ACCESS_MAY_COUNT];
    bool root_as_proxy; /* may[ACCESS_MAY_ROOT] comes from --trusted-proxy, not from a role */
    struct access_limits limits; /* without the defaults */
    bool audit;
    unsigned audit_line;
    const struct access_ssh *ssh;
    size_t ssh_n;
    /* The effective rights, set by access_model_finish. For root, both are all keys. */
    struct key_set read;
    struct key_set write;
};

struct access_model {
    struct access_user *users; /* sorted by name after access_model_finish */
    size_t users_n;
    /* `limits.default`, and in `enforce` the value of `limits.enforce`; `line` is that of `limits`
     */
    struct access_limits defaults;
    bool tenants;
    unsigned tenants_line;
    bool audit; /* of all callers */
    unsigned audit_line;
};

/* Sort the users, and compute their effective rights. Call it once the grants are complete. */
void access_model_finish(struct access_model *m, struct arena *a);
/* Returns NULL if there is no such user. Takes O(log n) time. */
const struct access_user *access_model_find(const struct access_model *m, struct slice name);

bool access_user_may(const struct access_user *u, enum access_may what);
/* Return u->read for ACCESS_READ, and u->write for ACCESS_WRITE. */
struct key_set access_user_keys(const struct access_user *u, enum access_mode mode);
/* Return the first grant that allows ACCESS_READ or ACCESS_WRITE of the key, or NULL. Root needs no
 * grant. */
const struct access_grant *access_user_grant(const struct access_user *u, enum access_mode mode,
                                             struct slice key);
/* Return the limits that apply to a user: its own, then the defaults unless it is root. In the
 * result, 0 means no limit, and `enforce` is ACCESS_ON or ACCESS_OFF. */
struct access_limits access_user_limits(const struct access_model *m, const struct access_user *u);

/* The words of the access file: "write-only", "snapshot", "write-bytes". */
const char *access_mode_name(enum access_mode mode);
const char *access_may_name(enum access_may what);
const char *access_limit_name(enum access_limit limit);
bool access_limit_is_size(enum access_limit limit); /* it counts bytes */
bool access_limit_is_rate(enum access_limit limit); /* it counts per second */

#endif
