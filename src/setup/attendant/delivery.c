/* delivery - hands the revocation lists to each member directly (wire/crl_offer.h).
 *
 * Clients can keep the lists out of the cluster's keys, for example by filling the quota, and a
 * member with a full disk does not apply the keys. Neither prevents a delivery. */
#include "core/base/fnv.h"
#include "core/base/text.h"
#include "net/fetch/get.h"
#include "setup/attendant/inner.h"
#include "wire/crl_offer.h"

#define ASK_MS   3000u /* for each member, including a login to its sshd */
#define POLL_MS  50u
#define RETRY_MS 2000u /* so that a member that returns has the lists within 10 s */

struct offer {
    const char *lists[CA_ROLE_COUNT];
};

static const struct field offer_fields[] = {
    {CRL_OFFER_CLIENTS, FIELD_TEXT, offsetof(struct offer, lists[CA_ROLE_TLS])},
    {CRL_OFFER_MEMBERS, FIELD_TEXT, offsetof(struct offer, lists[CA_ROLE_MEMBERS])},
    {0},
};

enum outcome { UNREACHABLE, REFUSED, UNSTORED, STORED };

static enum rc write_offer(struct turn *t, struct buf *out, struct err *err)
{
    AUTO(ca_close) struct ca_dir ca;
    struct offer offer = {0};
    enum rc rc = ca_open(&ca, t->a->opt.dir, CHAIN_LOG_READ, calls_now_s(), err);
    for (enum ca_role r = 0; r < CA_ROLE_COUNT && rc == RC_OK; r++) {
        AUTO(buf_fini) struct buf pem = {0};
        rc = ca_append_crls(&ca, r, &pem, err);
        offer.lists[r] = arena_string(&t->calls.arena, buf_slice(&pem));
    }
    fields_write(offer_fields, &offer, out);
    return rc;
}

static enum outcome read_answer(const char *url, struct slice line, struct err *why)
{
    if (slice_is(line, CRL_OFFER_STORED))
        return STORED;
    if (slice_is(line, CRL_OFFER_STORING) || slice_is(line, CRL_OFFER_UNSTORED))
        return UNSTORED;
    if (line.n == 0 || slice_is(line, CRL_OFFER_VERIFYING)) {
        err_set(why, RC_TIMEOUT, "%s does not answer", url);
        return UNREACHABLE;
    }
    if (slice_has_prefix(line, SLICE_LIT(CRL_OFFER_REFUSED))) {
        char shown[ERR_TEXT_MAX / 2];
        text_show(slice_take_until(&line, '\n'), shown, sizeof(shown));
        err_set(why, RC_INVALID, "%s %s", url, shown);
    } else {
        err_set(why, RC_INVALID, "%s runs an older release", url);
    }
    return REFUSED;
}

static enum outcome send_through(struct turn *t, struct blocking_loop *loop, const char *url,
                                 struct slice offer, struct err *why)
{
    AUTO(fetch_endpoint_fini) struct fetch_endpoint at = {0};
    AUTO(buf_fini) struct buf line = {0};
    struct err ignored = {0};
    const uint64_t deadline_ns = blocking_deadline(ASK_MS);
    const struct tls_options files = identity_options(&t->a->identity);
    const struct fetch_get_options post = {CRL_OFFER_PATH, offer, tls_new(&files, &ignored)};
    fetch_endpoint_parse(slice_str(url), &at);
    for (bool again = true; again;) {
        AUTO(buf_fini) struct buf next = {0};
        if (fetch_get(loop, &at, &post, deadline_ns, &next, &ignored) != RC_OK)
            break;
        buf_clear(&line);
        buf_append_slice(&line, buf_slice(&next));
        again = (slice_is(buf_slice(&line), CRL_OFFER_VERIFYING) ||
                 slice_is(buf_slice(&line), CRL_OFFER_STORING)) &&
                calls_pause(loop, blocking_deadline(POLL_MS)) == RC_OK;
    }
    tls_destroy(post.tls);
    return read_answer(url, buf_slice(&line), why);
}

/* A member whose host key is unknown here may have an open port. */
static enum outcome send_to(struct turn *t, const char *url, struct slice offer, struct err *why)
{
    CA_CALLER_SCOPE;
    struct blocking_loop *loop = ssh_url_loop(t);
    enum outcome o = send_through(t, loop, url, offer, why);
    if (o != UNREACHABLE || loop == &t->a->loop)
        return o;
    *why = (struct err){0};
    return send_through(t, &t->a->loop, url, offer, why);
}

/* A member without a client URL has never started, and gets the lists when it joins. */
static struct texts list_members(struct turn *t)
{
    struct texts urls = {0};
    struct arena *arena = &t->calls.arena;
    for (size_t k = 0; k < t->members.members_n && urls.n < TEXTS_MAX; k++)
        if (t->members.members[k].client_urls_n > 0)
            texts_add(&urls, arena, arena_string(arena, t->members.members[k].client_urls[0]));
    return urls.n > 0 ? urls : t->cluster.endpoints;
}

static void send_to_all(struct turn *t, struct slice offer)
{
    struct delivery *d = &t->a->delivery;
    const struct texts urls = list_members(t);
    size_t counts[STORED + 1] = {0};
    d->missing = (struct err){0};
    for (size_t k = 0; k < urls.n; k++) {
        struct err why = {0};
        enum outcome o =
            calls_pause(&t->a->loop, 0) == RC_OK ? send_to(t, urls.v[k], offer, &why) : UNREACHABLE;
        counts[o]++;
        if (o < UNSTORED)
            err_set(&d->missing, RC_TIMEOUT, "%s", why.text);
    }
    d->members = urls.n;
    d->reached = counts[UNSTORED] + counts[STORED];
    d->unstored = counts[UNSTORED] > 0 || (d->unstored && counts[UNREACHABLE] > 0);
    /* Without the member list, a learner may have been left out. */
    d->complete = counts[STORED] == urls.n && t->members.header;
    d->due_ns = blocking_deadline(RETRY_MS);
}

/* A member that could not store the lists needs them again after a restart. Any other member that
 * was missed can read them from the cluster's keys, as long as they are published. */
static bool is_retry_due(const struct delivery *d, bool published)
{
    return !d->complete && (d->unstored || !published) && blocking_now_ns() >= d->due_ns;
}

void delivery_run(struct turn *t, bool published)
{
    struct delivery *d = &t->a->delivery;
    AUTO(buf_fini) struct buf offer = {0};
    struct err why = {0};
    if (!t->calls.client || t->a->superseded)
        return;
    if (write_offer(t, &offer, &why) != RC_OK) {
        *d = (struct delivery){.missing = why};
        return;
    }
    const uint64_t lists = fnv_hash(FNV_SEED, buf_slice(&offer));
    if (lists == d->lists && !is_retry_due(d, published))
        return;
    const size_t before = lists == d->lists ? d->reached : 0;
    d->lists = lists;
    send_to_all(t, buf_slice(&offer));
    if (!published && d->reached > before)
        turn_report(t, "Sent the revocation lists directly to %zu of %zu members.", d->reached,
                    d->members);
}

enum rc delivery_explain(struct turn *t, const struct err *unpublished, struct err *err)
{
    const struct delivery *d = &t->a->delivery;
    if (d->reached == 0 && (unpublished->rc == RC_TIMEOUT || d->members == 0))
        return err_set(err, unpublished->rc,
                       "the revocation is not in effect in the cluster yet: %s", unpublished->text);
    if (d->reached == d->members)
        return err_set(err, unpublished->rc,
                       "the revocation is in effect on %zu member(s), but is not published: %s",
                       d->reached, unpublished->text);
    const int cause_n = (int)strcspn(unpublished->text, "("); /* the details would not fit */
    return err_set(err, unpublished->rc,
                   "the revocation is in effect on only %zu of %zu members, because %s. Copy "
                   "crl.pem and members-crl.pem from %s to the other members' --pki directories. "
                   "The lists are not published: %.*s",
                   d->reached, d->members, d->missing.text, t->a->opt.dir, cause_n,
                   unpublished->text);
}

enum rc delivery_publish(struct turn *t, struct err *warning)
{
    const struct delivery *d = &t->a->delivery;
    struct err *err = t->err;
    struct err why = {0};
    t->err = &why;
    enum rc rc = publish_all(t);
    t->err = err;
    if (rc != RC_CANCELED)
        delivery_run(t, rc == RC_OK);
    if (rc == RC_OK || !t->writes_refused)
        return rc == RC_OK ? rc : err_set(err, rc, "%s", why.text);
    if (d->members == 0 || d->reached < d->members)
        return delivery_explain(t, &why, err);
    if (warning)
        *warning = why;
    return RC_OK;
}
