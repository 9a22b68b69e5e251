/* departures - revokes the machines of members that were removed from the cluster.
 *
 * A revocation is permanent, and any one member may lie. The member list therefore gives only a
 * suspicion and addresses. The CA's record says whom to ask, and which key each must present. */
#include "core/base/fnv.h"
#include "core/base/wr.h"
#include "setup/attendant/inner.h"

#include <sys/stat.h>

#define ASK_MS   1000u
#define RETRY_MS 3000u /* after a removal that too few members have confirmed */

/* What a recorded member answers. A learner serves no member list, and so has no vote. */
struct reply {
    bool has_vote;
    struct pb_member_list_response list; /* no header unless it is from this cluster */
};

/* The name counts too, because the recorded ID came from a single member. */
const struct pb_member *departures_find(const struct pb_member_list_response *list,
                                        const struct machine *m)
{
    for (size_t k = 0; k < list->members_n; k++)
        if (list->members[k].id == m->member_id || slice_is(list->members[k].name, m->member))
            return &list->members[k];
    return NULL;
}

static struct reply ask_through(struct step *s, struct blocking_loop *loop, const struct machine *m)
{
    const struct pb_member *at = departures_find(&s->members, m);
    struct tls_options files = identity_options(&s->a->identity);
    struct reply r = {.has_vote = true};
    struct address address;
    if (!at || at->client_urls_n == 0 ||
        grant_parse_url(arena_string(&s->calls.arena, at->client_urls[0]), &address, NULL) != RC_OK)
        return r;
    files.clients.keys = m->keys.v;
    files.clients.key_count = m->keys.n;
    const struct client_options opt = {.endpoints = at->client_urls,
                                       .endpoints_n = 1,
                                       .tls = client_tls_new(&files, &(struct err){0})};
    if (!opt.tls)
        return r;
    AUTO(calls_fini) struct calls c = {client_new(loop, &opt), .timeout_ms = ASK_MS};
    if (calls_run_in(&c, METHOD_MEMBER_LIST, &(struct pb_member_list_request){true},
                     &s->calls.arena, &r.list) != RC_OK)
        r = (struct reply){.has_vote = !calls_failed_with(&c, ETCD_NOT_SUPPORTED_FOR_LEARNER)};
    if (r.list.header && r.list.header->cluster_id != s->members.header->cluster_id)
        r.list.header = NULL;
    client_free(c.client);
    return r;
}

/* A member whose host key is unknown here may have an open port. */
static struct reply ask(struct step *s, const struct machine *m)
{
    CA_CALLER_SCOPE;
    struct blocking_loop *loop = route_loop(s);
    const struct reply r = ask_through(s, loop, m);
    return r.has_vote && !r.list.header && loop != &s->a->loop ? ask_through(s, &s->a->loop, m) : r;
}

/* Count the member lists that lack the machine. */
static size_t count_confirmations(const struct reply *replies, size_t n, const struct machine *m)
{
    size_t count = 0;
    for (size_t k = 0; k < n; k++)
        count += replies[k].list.header && !departures_find(&replies[k].list, m);
    return count;
}

/* A majority of the remaining members must confirm the removal. Another member counts as remaining
 * until two members report its removal, because one liar could otherwise be its own majority. */
static bool is_confirmed(struct step *s, struct machines all, const struct machine *gone)
{
    struct reply *replies = arena_zalloc(&s->calls.arena, all.n * sizeof(*replies));
    size_t remaining = 0;
    for (size_t k = 0; k < all.n; k++)
        if (&all.v[k] != gone && all.v[k].has_issuer)
            replies[k] = ask(s, &all.v[k]);
    for (size_t k = 0; k < all.n; k++)
        remaining += replies[k].has_vote && count_confirmations(replies, all.n, &all.v[k]) < 2;
    return count_confirmations(replies, all.n, gone) > remaining / 2;
}

/* admit.c undoes a failed join itself, and lets the machine try again with the same keys. */
static bool is_joining(const struct step *s, const struct machine *m)
{
    for (size_t k = 0; k < s->list.n; k++)
        if (s->list.v[k].state < INVITATION_USED &&
            strcmp(s->list.v[k].request.name, m->member) == 0)
            return true;
    return false;
}

/* The IDs are unknown for the first member, after an upgrade, and after a restore by hand. */
static enum rc record_ids(struct step *s, const struct machine *m, uint64_t member_id)
{
    struct ca_dir ca;
    const struct machine *current = NULL; /* an operator may have confirmed it meanwhile */
    enum rc rc = step_open_ca(s, &ca);
    if (rc == RC_OK)
        rc = machines_find(machines_list(&ca, &s->calls.arena), m->key, &current, s->err);
    if (rc == RC_OK) {
        struct machine next = *current;
        next.member_id = member_id;
        next.cluster_id = s->members.header->cluster_id;
        rc = machine_update(&ca, &next, s->err);
    }
    return step_close_ca(s, &ca, rc);
}

static enum rc check_machine(struct step *s, struct machines all, const struct machine *m)
{
    const struct pb_member *listed = departures_find(&s->members, m);
    struct dismissal d = {.machine = m->key, .arena = &s->calls.arena};
    bool recorded = m->member_id && m->cluster_id == s->members.header->cluster_id;
    if (listed && m->has_issuer && !recorded)
        return listed->id ? record_ids(s, m, listed->id) : RC_OK;
    if (listed || !recorded)
        return RC_OK;
    if (is_joining(s, m) || !is_confirmed(s, all, m)) {
        s->a->departures_retry_ns = blocking_deadline(RETRY_MS);
        return RC_OK;
    }
    enum rc rc = dismiss_in_step(s, &d);
    if (rc == RC_OK)
        step_report(s, "Revoked the machine %s, because the member %s was removed.", m->id,
                    m->member);
    if (rc == RC_OK && d.incomplete.rc != RC_OK)
        step_report(s, "warning: %s. Run: moat pki revoke --machine %s", d.incomplete.text, m->id);
    return rc;
}

enum rc departures_check(struct step *s)
{
    AUTO(buf_fini) struct buf state = {0};
    struct stat record = {0};
    if (s->lock_fd < 0 || !s->members.header)
        return RC_OK;
    (void)stat(step_printf(s, "%s/record", s->a->opt.dir), &record);
    buf_append_u64(&state, (uint64_t)record.st_size);
    buf_append_u64(&state, s->members.header->cluster_id);
    for (size_t k = 0; k < s->members.members_n; k++) {
        buf_append_u64(&state, s->members.members[k].id);
        buf_append_slice(&state, s->members.members[k].name);
    }
    uint64_t seen = fnv_hash(FNV_SEED, buf_slice(&state));
    if (seen == s->a->departures_seen && blocking_now_ns() < s->a->departures_retry_ns)
        return RC_OK;
    s->a->departures_retry_ns = BLOCKING_FOREVER;
    AUTO(ca_close) struct ca_dir ca;
    enum rc rc = step_read_ca(s, &ca);
    const struct machines all = machines_list(&ca, &s->calls.arena);
    for (size_t k = 0; k < all.n && rc == RC_OK; k++)
        if (*all.v[k].member && !all.v[k].revoked)
            rc = check_machine(s, all, &all.v[k]);
    s->a->departures_seen = rc == RC_OK ? seen : 0;
    return rc;
}
