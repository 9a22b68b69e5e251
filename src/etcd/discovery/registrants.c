#include "etcd/discovery/registrants.h"

#include "core/base/text.h"
#include "core/base/value.h"
#include "etcd/conf/cluster.h"

#include <stdlib.h>

#define ANEW "do not reuse discovery token; generate a new one to bootstrap a cluster"

static enum rc read_size(struct slice text, size_t *out, struct err *err)
{
    char quoted[TEXT_QUOTED_MAX];
    struct slice digits = text_trim_blanks(text); /* a size written with echo ends in a newline */
    uint64_t size = 0;
    if (value_digits(digits, 10, CONF_MEMBERS_MAX, &size) != RC_OK || size == 0)
        return err_set(err, RC_INVALID,
                       "discovery: size key is bad: the token's _config/size is %s, but must be a "
                       "number from 1 to %d",
                       text_quote(text, quoted), CONF_MEMBERS_MAX);
    *out = (size_t)size;
    return RC_OK;
}

static int by_order(const void *a, const void *b)
{
    const struct registrant *x = a;
    const struct registrant *y = b;
    return x->order != y->order ? (x->order > y->order) - (x->order < y->order)
                                : slice_cmp(x->id, y->id);
}

/* Parse a member's entry in the discovery service. Its value has the format of --initial-cluster,
 * and must name exactly one member. The caller frees *out. */
static enum rc read_entry(const struct registrant *e, struct conf_member **out, struct err *err)
{
    char quoted[2][TEXT_QUOTED_MAX];
    struct conf_member *m = NULL;
    size_t n = 0;
    bool whole = e->value.n > 0 && !memchr(e->value.p, 0, e->value.n);
    if (whole && conf_members_parse(e->value, &m, &n, NULL) == RC_OK && n == 1) {
        *out = m;
        return RC_OK;
    }
    conf_members_free(m, n);
    return err_set(err, RC_INVALID,
                   "discovery: invalid URL: the token's entry %s is %s, expected NAME=URL; remove "
                   "the entry, or create a new token",
                   text_quote(e->id, quoted[0]), text_quote(e->value, quoted[1]));
}

static enum rc check_apart(const struct conf_member *a, const struct conf_member *b,
                           struct err *err)
{
    if (strcmp(a->name, b->name) == 0)
        return err_set(err, RC_INVALID,
                       "discovery: found duplicate name: the members at %s and at %s are both "
                       "called \"%s\"; give each member a unique --name",
                       a->peer_urls.v[0].text, b->peer_urls.v[0].text, a->name);
    for (size_t i = 0; i < a->peer_urls.n; i++)
        for (size_t k = 0; k < b->peer_urls.n; k++)
            if (conf_url_same(&a->peer_urls.v[i], &b->peer_urls.v[k]))
                return err_set(err, RC_INVALID,
                               "discovery cluster has duplicate url: both \"%s\" and \"%s\" have "
                               "%s; give each member unique --initial-advertise-peer-urls",
                               a->name, b->name, a->peer_urls.v[i].text);
    return RC_OK;
}

/* Reject a discovery entry that has no https peer URL. Anybody who knows the discovery token can
 * register, and without TLS such a peer would never have to present a certificate. */
static enum rc check_tls(const struct registrant *e, const struct conf_member *m, struct err *err)
{
    char quoted[2][TEXT_QUOTED_MAX];
    for (size_t i = 0; i < m->peer_urls.n; i++)
        if (conf_url_is_tls(&m->peer_urls.v[i]))
            return RC_OK;
    return err_set(err, RC_INVALID,
                   "discovery: scheme mismatch: the token's entry %s is %s, which does not use "
                   "TLS, but this member requires peer certificates; create a new token, and give "
                   "every member an https peer URL",
                   text_quote(e->id, quoted[0]), text_quote(e->value, quoted[1]));
}

/* Check that the first n entries, plus `more` if it is not NULL, can form one cluster. */
static enum rc check_entries(const struct registrants *r, size_t n, const struct registrant *more,
                             struct err *err)
{
    struct conf_member *all[CONF_MEMBERS_MAX + 1] = {0};
    enum rc rc = RC_OK;
    for (size_t i = 0; i < n + (more != NULL) && rc == RC_OK; i++) {
        const struct registrant *e = i < n ? &r->v[i] : more;
        rc = read_entry(e, &all[i], err);
        if (all[i] && r->tls_only)
            rc = check_tls(e, all[i], err);
        for (size_t k = 0; k < i && all[k] && all[i] && rc == RC_OK; k++)
            rc = check_apart(all[k], all[i], err);
    }
    for (size_t i = 0; i < ARRAY_LEN(all) && all[i]; i++)
        conf_members_free(all[i], 1);
    return rc;
}

/* Look for this member's entry in the discovery service. Returns RC_NOT_FOUND if there is none and
 * the cluster is not full. An existing entry with the same ID and value is not an error: this
 * member may have registered before, and stopped before it wrote any data. */
static enum rc find_self(const struct registrants *r, const struct registrants_view *view,
                         const struct registrant *self, struct err *err)
{
    char quoted[TEXT_QUOTED_MAX];
    for (size_t i = 0; i < view->found; i++) {
        if (!slice_eq(r->v[i].id, self->id))
            continue;
        if (slice_eq(text_trim_blanks(r->v[i].value), self->value))
            return RC_OK;
        return err_set(err, RC_INVALID,
                       "discovery: found duplicate id: %s has registered with this member's peer "
                       "URLs; give each member unique --initial-advertise-peer-urls, or, if this "
                       "member was renamed, use its old --name",
                       text_quote(r->v[i].value, quoted));
    }
    if (view->found < view->size)
        return RC_NOT_FOUND;
    return err_set(err, RC_EXISTS,
                   "discovery: cluster is full: the token is for %zu members, and all have "
                   "registered. To add this member, use `member add`; otherwise " ANEW,
                   view->size);
}

enum rc registrants_decide(struct registrants *r, const struct registrant *self,
                           struct registrants_view *out, struct err *err)
{
    struct registrants_view view = {0};
    enum rc rc = read_size(r->size, &view.size, err);
    if (rc != RC_OK)
        return rc;
    if (r->n > 0)
        qsort(r->v, r->n, sizeof(*r->v), by_order);
    view.found = r->n < view.size ? r->n : view.size;
    rc = self ? find_self(r, &view, self, err) : RC_OK;
    bool enters = rc == RC_NOT_FOUND;
    /* Validate this member's own entry before registering it. One invalid entry, for example with a
     * wrong name, would make the discovery token unusable for all members. */
    if (rc == RC_OK || enters)
        rc = check_entries(r, view.found, enters ? self : NULL, err);
    view.verdict = enters                   ? REGISTRANTS_REGISTER
                   : view.found < view.size ? REGISTRANTS_WAIT
                                            : REGISTRANTS_COMPLETE;
    if (rc == RC_OK)
        *out = view;
    return rc;
}

void registrants_write(const struct registrants *r, size_t n, struct buf *out)
{
    for (size_t i = 0; i < n; i++) {
        buf_append_str(out, i ? "," : "");
        buf_append_slice(out, text_trim_blanks(r->v[i].value));
    }
    buf_append_u8(out, 0);
}
