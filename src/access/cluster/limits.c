#include "access/cluster/limits.h"

#include "core/base/compare.h"

#include <stdlib.h>

static const int32_t kinds[ACCESS_LIMIT_COUNT] = {
    [ACCESS_LIMIT_BYTES] = PB_LIMIT_KIND_BYTES,
    [ACCESS_LIMIT_KEYS] = PB_LIMIT_KIND_KEYS,
    [ACCESS_LIMIT_WRITES] = PB_LIMIT_KIND_WRITES,
    [ACCESS_LIMIT_WRITE_BYTES] = PB_LIMIT_KIND_WRITE_BYTES,
    [ACCESS_LIMIT_READS] = PB_LIMIT_KIND_READS,
    [ACCESS_LIMIT_WATCHES] = PB_LIMIT_KIND_WATCHES,
    [ACCESS_LIMIT_LEASES] = PB_LIMIT_KIND_LEASES,
    [ACCESS_LIMIT_CONNECTIONS] = PB_LIMIT_KIND_CONNECTIONS,
};

bool access_limits_are_set(const struct access_limits *limits)
{
    bool set = limits->enforce != ACCESS_UNSET;
    for (size_t i = 0; i < ACCESS_LIMIT_COUNT; i++)
        set = set || limits->value[i] != 0;
    return set;
}

/* A file can state the values from 1 to 2^63 - 1, so other values become the nearest of those. */
static uint64_t value_of(const struct pb_limit *limit)
{
    if (limit->unlimited)
        return ACCESS_UNLIMITED;
    return limit->value == 0 ? 1 : limit->value > INT64_MAX ? INT64_MAX : limit->value;
}

static struct access_limits limits_of(const struct pb_limit *v, size_t n, int32_t mode)
{
    struct access_limits out = {.enforce = mode == PB_LIMIT_MODE_ENFORCE  ? ACCESS_ON
                                           : mode == PB_LIMIT_MODE_REPORT ? ACCESS_OFF
                                                                          : ACCESS_UNSET};
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; k < ACCESS_LIMIT_COUNT; k++)
            if (v[i].kind == kinds[k])
                out.value[k] = value_of(&v[i]);
    return out;
}

void access_limits_into_model(const struct pb_limits_document *d, struct access_model *m)
{
    m->defaults = limits_of(d->defaults, d->defaults_n, d->mode);
    m->tenants = d->tenants;
    m->audit = d->audit;
    for (size_t i = 0; i < d->users_n; i++) {
        const struct pb_user_limits *entry = &d->users[i];
        const struct access_user *found = access_model_find(m, entry->name);
        if (!found)
            continue;
        struct access_user *u = &m->users[found - m->users];
        u->limits = limits_of(entry->limits, entry->limits_n, entry->mode);
        u->audit = entry->audit;
    }
}

static struct pb_user_limits entry_of(const struct access_limits *limits, struct arena *a)
{
    struct pb_user_limits out = {.limits = arena_alloc(a, ACCESS_LIMIT_COUNT * sizeof(*out.limits)),
                                 .mode = limits->enforce == ACCESS_ON    ? PB_LIMIT_MODE_ENFORCE
                                         : limits->enforce == ACCESS_OFF ? PB_LIMIT_MODE_REPORT
                                                                         : PB_LIMIT_MODE_INHERIT};
    for (size_t k = 0; k < ACCESS_LIMIT_COUNT; k++) {
        bool unlimited = limits->value[k] == ACCESS_UNLIMITED;
        if (limits->value[k] != 0)
            out.limits[out.limits_n++] =
                (struct pb_limit){.kind = kinds[k],
                                  .value = unlimited ? 0 : limits->value[k],
                                  .unlimited = unlimited};
    }
    return out;
}

_Static_assert(offsetof(struct pb_user_limits, name) == 0, "entries are sorted by compare_slices");

struct pb_limits_document access_limits_document(const struct access_model *m,
                                                 const struct pb_limits_document *others,
                                                 struct arena *a)
{
    size_t others_n = others ? others->users_n : 0;
    const struct pb_user_limits defaults = entry_of(&m->defaults, a);
    struct pb_limits_document d = {
        .users = arena_alloc(a, (m->users_n + others_n + 1) * sizeof(*d.users)),
        .defaults = defaults.limits,
        .defaults_n = defaults.limits_n,
        /* Enforcing is the default, so `enforce: true` alone needs no document. */
        .mode = defaults.mode == PB_LIMIT_MODE_REPORT ? defaults.mode : PB_LIMIT_MODE_INHERIT,
        .tenants = m->tenants,
        .audit = m->audit};
    for (size_t i = 0; i < m->users_n; i++) {
        const struct access_user *u = &m->users[i];
        if (!u->audit && !access_limits_are_set(&u->limits))
            continue;
        struct pb_user_limits *entry = &d.users[d.users_n++];
        *entry = entry_of(&u->limits, a);
        entry->name = u->name;
        entry->audit = u->audit;
    }
    for (size_t i = 0; i < others_n; i++)
        if (!access_model_find(m, others->users[i].name))
            d.users[d.users_n++] = others->users[i];
    qsort(d.users, d.users_n, sizeof(*d.users), compare_slices);
    return d;
}

static bool are_same_limits(const struct pb_limit *x, const struct pb_limit *y, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (x[i].kind != y[i].kind || value_of(&x[i]) != value_of(&y[i]))
            return false;
    return true;
}

bool access_limits_equal(const struct pb_limits_document *x, const struct pb_limits_document *y)
{
    bool same = x->tenants == y->tenants && x->audit == y->audit && x->users_n == y->users_n &&
                (x->mode == PB_LIMIT_MODE_REPORT) == (y->mode == PB_LIMIT_MODE_REPORT) &&
                x->defaults_n == y->defaults_n &&
                are_same_limits(x->defaults, y->defaults, x->defaults_n);
    for (size_t i = 0; same && i < x->users_n; i++) {
        const struct pb_user_limits *p = &x->users[i];
        const struct pb_user_limits *q = &y->users[i];
        same = slice_eq(p->name, q->name) && p->mode == q->mode && p->audit == q->audit &&
               p->limits_n == q->limits_n && are_same_limits(p->limits, q->limits, p->limits_n);
    }
    return same;
}
