#include "access/rights/model.h"

#include "core/base/mem.h"

#include <stdlib.h>

static struct key_set granted_keys(const struct access_user *u, enum access_mode mode,
                                   struct arena *a)
{
    if (u->may[ACCESS_MAY_ROOT])
        return key_set_all();
    AUTO(mem_free_at) struct key_interval *v = mem_calloc(u->grants_n + 1, sizeof(*v));
    size_t n = 0;
    for (size_t i = 0; i < u->grants_n; i++)
        if (u->grants[i].mode & mode)
            v[n++] = u->grants[i].keys;
    return key_set_of(a, v, n);
}

static int compare_users(const void *x, const void *y)
{
    const struct access_user *u = x;
    const struct access_user *v = y;
    return slice_cmp(u->name, v->name);
}

void access_model_finish(struct access_model *m, struct arena *a)
{
    /* Before the sort, the grants are visited in the order in which they were allocated. */
    for (size_t i = 0; i < m->users_n; i++) {
        m->users[i].read = granted_keys(&m->users[i], ACCESS_READ, a);
        m->users[i].write = granted_keys(&m->users[i], ACCESS_WRITE, a);
    }
    if (m->users_n > 1)
        qsort(m->users, m->users_n, sizeof(*m->users), compare_users);
}

const struct access_user *access_model_find(const struct access_model *m, struct slice name)
{
    const struct access_user wanted = {.name = name};
    if (m->users_n == 0)
        return NULL;
    return bsearch(&wanted, m->users, m->users_n, sizeof(wanted), compare_users);
}

bool access_user_may(const struct access_user *u, enum access_may what)
{
    return u->may[what] || u->may[ACCESS_MAY_ROOT];
}

struct key_set access_user_keys(const struct access_user *u, enum access_mode mode)
{
    return mode == ACCESS_READ ? u->read : u->write;
}

const struct access_grant *access_user_grant(const struct access_user *u, enum access_mode mode,
                                             struct slice key)
{
    for (size_t i = 0; i < u->grants_n; i++)
        if ((u->grants[i].mode & mode) && key_interval_has(u->grants[i].keys, key))
            return &u->grants[i];
    return NULL;
}

struct access_limits access_user_limits(const struct access_model *m, const struct access_user *u)
{
    struct access_limits l = u->limits;
    for (size_t i = 0; i < ACCESS_LIMIT_COUNT; i++) {
        if (l.value[i] == 0 && !u->may[ACCESS_MAY_ROOT])
            l.value[i] = m->defaults.value[i];
        if (l.value[i] == ACCESS_UNLIMITED)
            l.value[i] = 0;
    }
    if (l.enforce == ACCESS_UNSET)
        l.enforce = m->defaults.enforce == ACCESS_OFF ? ACCESS_OFF : ACCESS_ON;
    if (l.line == 0)
        l.line = m->defaults.line;
    return l;
}

const char *access_mode_name(enum access_mode mode)
{
    return mode == ACCESS_READ ? "read" : mode == ACCESS_WRITE ? "write-only" : "write";
}

const char *access_may_name(enum access_may what)
{
    static const char *const names[ACCESS_MAY_COUNT] = {"root", "snapshot", "compact", "inspect"};
    return names[what];
}

const char *access_limit_name(enum access_limit limit)
{
    static const char *const names[ACCESS_LIMIT_COUNT] = {
        "bytes", "keys", "writes", "write-bytes", "reads", "watches", "leases", "connections"};
    return names[limit];
}

bool access_limit_is_size(enum access_limit limit)
{
    return limit == ACCESS_LIMIT_BYTES || limit == ACCESS_LIMIT_WRITE_BYTES;
}

bool access_limit_is_rate(enum access_limit limit)
{
    return limit == ACCESS_LIMIT_WRITES || limit == ACCESS_LIMIT_WRITE_BYTES ||
           limit == ACCESS_LIMIT_READS;
}
