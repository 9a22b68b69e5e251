/* delivery - hands the revocation lists to each member directly (wire/crl_offer.h).
 *
 * Clients can keep the lists out of the cluster's keys, for example by filling the quota, and a
 * member with a full disk does not apply the keys. Neither prevents a delivery. */
#include "core/base/compare.h"
#include "core/base/fnv.h"
#include "core/base/text.h"
#include "net/fetch/request.h"
#include "setup/attendant/inner.h"
#include "wire/crl_offer.h"

#define ASK_MS   3000u /* for all members at once, including the logins to their sshd */
#define POLL_MS  50u
#define RETRY_MS 2000u /* so that a member that returns has the lists within 10 s */
/* While the lists are published, an absent member needs a delivery only if its disk is full. */
#define ABSENT_MS_MIN 5000u
#define ABSENT_MS_MAX 60000u
#define ANSWER_MAX    4096u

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

struct recipient {
    const char *url;
    struct fetch_request *request;
    uint64_t ask_ns; /* when the next request is due, or BLOCKING_FOREVER */
    struct buf line; /* the last answer */
};

/* Send or finish the member's request. Returns false if nothing more is expected of the member. */
static bool advance(struct recipient *r, struct blocking_loop *loop,
                    const struct fetch_request_options *post)
{
    if (blocking_now_ns() >= r->ask_ns) {
        AUTO(fetch_endpoint_fini) struct fetch_endpoint at = {0};
        fetch_endpoint_parse(slice_str(r->url), &at);
        r->request = fetch_request_new(loop->io, &at, post);
        r->ask_ns = BLOCKING_FOREVER;
    }
    if (r->request && r->request->rc != RC_AGAIN) {
        if (r->request->rc == RC_OK) {
            const struct slice line = buf_slice(&r->request->body);
            buf_clear(&r->line);
            buf_append_slice(&r->line, line);
            if (slice_is(line, CRL_OFFER_VERIFYING) || slice_is(line, CRL_OFFER_STORING))
                r->ask_ns = blocking_deadline(POLL_MS);
        }
        fetch_request_free(r->request);
        r->request = NULL;
    }
    return r->request || r->ask_ns != BLOCKING_FOREVER;
}

/* Ask the members that have not answered yet, all at once, so that a silent one delays no other. */
static void send_through(struct turn *t, struct blocking_loop *loop, struct recipient *all,
                         size_t n, struct slice offer)
{
    const uint64_t deadline_ns = blocking_deadline(ASK_MS);
    const struct tls_options files = identity_options(&t->a->identity);
    const struct fetch_request_options post = {.method = "POST",
                                               .target = SLICE_LIT(CRL_OFFER_PATH),
                                               .content_type = "application/json",
                                               .body = offer,
                                               .response_max = ANSWER_MAX,
                                               .tls = tls_new(&files, &(struct err){0})};
    for (size_t k = 0; k < n; k++)
        all[k].ask_ns = all[k].line.n == 0 ? 0 : BLOCKING_FOREVER;
    while (blocking_now_ns() < deadline_ns && calls_pause(loop, 0) == RC_OK) {
        uint64_t wake_ns = deadline_ns;
        bool busy = false;
        for (size_t k = 0; k < n; k++) {
            busy |= advance(&all[k], loop, &post);
            wake_ns = min_u64(wake_ns, all[k].ask_ns);
        }
        if (!busy)
            break;
        (void)blocking_loop_wait(loop, wake_ns, -1);
    }
    for (size_t k = 0; k < n; k++) {
        fetch_request_free(all[k].request);
        all[k].request = NULL;
    }
    tls_destroy(post.tls);
}

/* A member whose host key is unknown here may have an open port. */
static void send_to(struct turn *t, struct recipient *all, size_t n, struct slice offer)
{
    CA_CALLER_SCOPE;
    struct blocking_loop *loop = ssh_url_loop(t);
    send_through(t, loop, all, n, offer);
    if (loop != &t->a->loop)
        send_through(t, &t->a->loop, all, n, offer);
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
    struct recipient all[TEXTS_MAX] = {0};
    for (size_t k = 0; k < urls.n; k++)
        all[k].url = urls.v[k];
    send_to(t, all, urls.n, offer);
    d->missing = (struct err){0};
    for (size_t k = 0; k < urls.n; k++) {
        struct err why = {0};
        const enum outcome o = read_answer(all[k].url, buf_slice(&all[k].line), &why);
        buf_fini(&all[k].line);
        counts[o]++;
        if (o < UNSTORED)
            err_set(&d->missing, RC_TIMEOUT, "%s", why.text);
    }
    d->members = urls.n;
    d->reached = counts[UNSTORED] + counts[STORED];
    d->unstored = counts[UNSTORED] > 0 || (d->unstored && counts[UNREACHABLE] > 0);
    /* Without the member list, a learner may have been left out. */
    d->complete = counts[STORED] == urls.n && t->members.header;
    d->absent = counts[UNREACHABLE] > 0 || (d->absent && !t->members.header);
    d->due_ns = blocking_deadline(RETRY_MS);
    d->absent_due_ns = blocking_deadline(backoff_next(&d->backoff, ABSENT_MS_MIN, ABSENT_MS_MAX));
}

/* A member that could not store the lists needs them again after a restart. An absent member can
 * usually read published lists from the cluster's keys, so it is tried less often: each attempt can
 * be an SSH login, and can hold up the attendant for ASK_MS. */
static bool is_retry_due(const struct delivery *d, bool published)
{
    if (d->unstored || !published)
        return !d->complete && blocking_now_ns() >= d->due_ns;
    return d->absent && blocking_now_ns() >= d->absent_due_ns;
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
    if (lists != d->lists)
        backoff_reset(&d->backoff);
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
