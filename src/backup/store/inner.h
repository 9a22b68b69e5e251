/* Declarations private to backup/store: the handle, and what each kind of target implements. */
#ifndef MOAT_BACKUP_STORE_INNER_H
#define MOAT_BACKUP_STORE_INNER_H

#include "backup/store/store.h"

#include <stdatomic.h>

struct store_read {
    const char *name;
    size_t size_max;
    bool start_only; /* a larger object is cut at size_max instead of being rejected */
};

struct store_listing {
    const char *prefix; /* never NULL */
    const char *start_after;
    backup_store_list_fn *fn;
    void *arg;
};

/* The names are already validated. `put` returns RC_EXISTS without setting err, whatever the
 * existing object contains. `list` passes on the RC_END of the callback. RC_CANCELED needs no
 * message. */
struct store_ops {
    enum rc (*put)(struct backup_store *s, const char *name, struct slice bytes, struct err *err);
    enum rc (*get)(struct backup_store *s, const struct store_read *r, struct buf *out,
                   struct err *err);
    enum rc (*list)(struct backup_store *s, const struct store_listing *l, struct err *err);
    enum rc (*remove)(struct backup_store *s, const char *name, struct err *err);
};

struct backup_store {
    const struct store_ops *ops;
    char *url;
    char *directory; /* NULL for a bucket */
    bool mounted;    /* the directory was a mount point when the handle was opened */
    struct s3 *s3;   /* NULL for a directory */
    char *prefix;    /* of the keys in a bucket; NULL for a directory */
    char readable[BACKUP_STORE_NAME_MAX]; /* the first object that was read, or "" */
    atomic_bool canceled;
    int cancel_fd; /* an eventfd that becomes readable when `canceled` is set */
};

extern const struct store_ops store_directory_ops;
extern const struct store_ops store_bucket_ops;

bool store_is_valid_name(const char *name);
bool store_is_mount_point(const char *directory);

/* Read an object, with the same checks as backup_store_get. */
MUST_USE enum rc store_read(struct backup_store *s, const struct store_read *r, struct buf *out,
                            struct err *err);

#endif
