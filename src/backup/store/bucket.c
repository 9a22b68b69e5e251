/* The S3 target: each object's key is the URL's prefix followed by the object's name. */
#include "backup/store/inner.h"

#include "backup/s3/s3.h"
#include "core/base/mem.h"

#include <stdlib.h>

/* Add the operation to the client's message. A result without a message is passed on as it is. */
static enum rc conclude(const struct backup_store *s, const char *verb, const char *name,
                        enum rc rc, const struct err *why, struct err *err)
{
    if (rc == RC_OK || !why->text[0])
        return rc;
    return err_set(err, rc, "cannot %s %s/%s: %s", verb, s->url, name, why->text);
}

static enum rc bucket_put(struct backup_store *s, const char *name, struct slice bytes,
                          struct err *err)
{
    AUTO(mem_free_at) char *key = mem_printf("%s%s", s->prefix, name);
    struct err why = {0};
    return conclude(s, "write", name, s3_put(s->s3, key, bytes, &why), &why, err);
}

static enum rc bucket_get(struct backup_store *s, const struct store_read *r, struct buf *out,
                          struct err *err)
{
    AUTO(mem_free_at) char *key = mem_printf("%s%s", s->prefix, r->name);
    struct err why = {0};
    enum rc rc = s3_get(s->s3, key, r->size_max, r->start_only, out, &why);
    return conclude(s, "read", r->name, rc, &why, err);
}

struct lister {
    const struct store_listing *listing;
    size_t prefix_len;
};

/* Consoles create keys that end with a slash, to show empty folders. */
static enum rc on_object(void *arg, const struct s3_object *object)
{
    const struct lister *l = arg;
    const struct backup_store_entry entry = {object->key + l->prefix_len, object->size,
                                             object->modified_s};
    return store_is_valid_name(entry.name) ? l->listing->fn(l->listing->arg, &entry) : RC_OK;
}

static enum rc bucket_list(struct backup_store *s, const struct store_listing *l, struct err *err)
{
    AUTO(mem_free_at) char *prefix = mem_printf("%s%s", s->prefix, l->prefix);
    AUTO(mem_free_at)
    char *start_after = mem_printf("%s%s", *l->start_after ? s->prefix : "", l->start_after);
    struct lister lister = {l, strlen(s->prefix)};
    struct err why = {0};
    enum rc rc = s3_list(s->s3, prefix, start_after, on_object, &lister, &why);
    return conclude(s, "list", l->prefix, rc, &why, err);
}

static enum rc bucket_remove(struct backup_store *s, const char *name, struct err *err)
{
    AUTO(mem_free_at) char *key = mem_printf("%s%s", s->prefix, name);
    struct err why = {0};
    return conclude(s, "delete", name, s3_delete(s->s3, key, &why), &why, err);
}

const struct store_ops store_bucket_ops = {
    .put = bucket_put, .get = bucket_get, .list = bucket_list, .remove = bucket_remove};
