#include "db/state/limits_document.h"

#include "db/state/limits.h"

#include <stdlib.h>

static bool is_mode(int32_t mode)
{
    return mode >= PB_LIMIT_MODE_INHERIT && mode <= PB_LIMIT_MODE_REPORT;
}

static enum rc check_limits(const struct pb_limit *v, size_t n, struct err *err)
{
    for (size_t i = 0; i < n; i++) {
        if (v[i].kind < 0 || v[i].kind >= LIMIT_KINDS)
            return err_set(err, RC_INVALID, "the kind of limit %d is unknown", (int)v[i].kind);
        const char *name = limit_kind_name((enum pb_limit_kind)v[i].kind);
        if (i > 0 && v[i - 1].kind >= v[i].kind)
            return err_set(err, RC_INVALID, "the limit %s is given twice", name);
        if (v[i].value > INT64_MAX)
            return err_set(err, RC_INVALID, "the limit %s is negative or too large", name);
        if (v[i].unlimited != (v[i].value == 0))
            return err_set(err, RC_INVALID, "the limit %s must be either unlimited or above 0",
                           name);
    }
    return RC_OK;
}

static enum rc check_user(const struct pb_user_limits *u, const struct pb_user_limits *previous,
                          struct err *err)
{
    if (u->name.n == 0)
        return err_set(err, RC_INVALID, "a user has no name");
    if (previous && slice_cmp(previous->name, u->name) >= 0)
        return err_set(err, RC_INVALID, "a user is listed twice");
    if (!is_mode(u->mode))
        return err_set(err, RC_INVALID, "a user has the unknown mode %d", (int)u->mode);
    return check_limits(u->limits, u->limits_n, err);
}

static enum rc check(const struct pb_limits_document *d, struct err *err)
{
    if (!is_mode(d->mode))
        return err_set(err, RC_INVALID, "the mode %d is unknown", (int)d->mode);
    enum rc rc = check_limits(d->defaults, d->defaults_n, err);
    for (size_t i = 0; i < d->users_n && rc == RC_OK; i++)
        rc = check_user(&d->users[i], i > 0 ? &d->users[i - 1] : NULL, err);
    return rc;
}

static int by_kind(const void *a, const void *b)
{
    const struct pb_limit *x = a;
    const struct pb_limit *y = b;
    return (x->kind > y->kind) - (x->kind < y->kind);
}

static int by_name(const void *a, const void *b)
{
    const struct pb_user_limits *x = a;
    const struct pb_user_limits *y = b;
    return slice_cmp(x->name, y->name);
}

static void sort_limits(struct pb_limit *v, size_t n)
{
    if (n > 1)
        qsort(v, n, sizeof(*v), by_kind);
}

enum rc limits_document_normalize(struct pb_limits_document *d, struct err *err)
{
    size_t kept = 0;
    sort_limits(d->defaults, d->defaults_n);
    if (d->users_n > 1)
        qsort(d->users, d->users_n, sizeof(*d->users), by_name);
    for (size_t i = 0; i < d->users_n; i++)
        sort_limits(d->users[i].limits, d->users[i].limits_n);
    enum rc rc = check(d, err);
    if (rc != RC_OK)
        return rc;
    for (size_t i = 0; i < d->users_n; i++) {
        const struct pb_user_limits *u = &d->users[i];
        if (u->limits_n > 0 || u->mode != PB_LIMIT_MODE_INHERIT || u->audit)
            d->users[kept++] = *u;
    }
    d->users_n = kept;
    return RC_OK;
}

bool limits_document_is_empty(const struct pb_limits_document *d)
{
    return d->users_n == 0 && d->defaults_n == 0 && d->mode == PB_LIMIT_MODE_INHERIT &&
           !d->tenants && !d->audit;
}

enum rc limits_document_parse(struct slice in, struct arena *arena,
                              struct pb_limits_set_request *out)
{
    struct err unused = {0};
    struct pb_limits_set_request r;
    if (wire_decode(&wire_limits_set_request, in, arena, &r) != RC_OK || !r.document ||
        check(r.document, &unused) != RC_OK)
        return RC_MALFORMED;
    *out = r;
    return RC_OK;
}
