/* removed_members - revokes the machines of members that were removed from the cluster.
 *
 * A revocation is permanent, and any one member may lie. The member list therefore gives only a
 * suspicion and addresses. The CA's record says whom to ask, and which key each must present. */
#include "core/base/fnv.h"
#include "core/base/wr.h"
#include "etcd/client/outbound_route.h"
#include "setup/attendant/inner.h"
#include "setup/authority/member_url.h"

#include <sys/stat.h>

#define ASK_MS   1000u
#define RETRY_MS 3000u /* after a removal that too few members have confirmed */

/* What a recorded member answers. A learner serves no member list, and so has no vote. */
struct reply {
    bool has_vote;
    struct pb_member_list_response list; /* no header unless it is from this cluster */
};

/* The name counts too, because the recorded ID came from a single member. */
const struct pb_member *removed_members_find(const struct pb_member_list_response *list,
                                             const struct machine *m)
{
    for (size_t k = 0; k < list->members_n; k++)
        if (list->members[k].id == m->member_id || slice_is(list->members[k].name, m->member))
            return &list->members[k];
    return NULL;
}

static struct reply ask_through(struct turn *t, struct blocking_loop *loop, const struct machine *m)
{
    const struct pb_member *at = removed_members_find(&t->members, m);
    struct tls_options files = identity_options(&t->a->identity);
    struct reply r = {.has_vote = true};
    struct address address;
    if (!at || at->client_urls_n == 0 ||
        member_url_parse(arena_string(&t->calls.arena, at->client_urls[0]), &address, NULL) !=
            RC_OK)
        return r;
    files.clients.keys = m->keys.v;
    files.clients.key_count = m->keys.n;
    const struct client_options opt = {.endpoints = at->client_urls,
                                       .endpoints_n = 1,
                                       .tls = client_tls_new(&files, &(struct err){0})};
    if (!opt.tls)
        return r;
    AUTO(calls_fini)
    struct calls c = {client_new(loop, &opt),
                      .timeout_ms = outbound_route_timeout_ms(at->client_urls[0], ASK_MS)};
    if (calls_run_in(&c, METHOD_MEMBER_LIST, &(struct pb_member_list_request){true},
                     &t->calls.arena, &r.list) != RC_OK)
        r = (struct reply){.has_vote = !calls_failed_with(&c, ETCD_NOT_SUPPORTED_FOR_LEARNER)};
    if (r.list.header && r.list.header->cluster_id != t->members.header->cluster_id)
        r.list.header = NULL;
    client_free(c.client);
    return r;
}

/* A member whose host key is unknown here may have an open port. */
static struct reply ask(struct turn *t, const struct machine *m)
{
    CA_CALLER_SCOPE;
    struct blocking_loop *loop = ssh_url_loop(t);
    const struct reply r = ask_through(t, loop, m);
    return r.has_vote && !r.list.header && loop != &t->a->loop ? ask_through(t, &t->a->loop, m) : r;
}

/* Count the member lists that lack the machine. */
static size_t count_confirmations(const struct reply *replies, size_t n, const struct machine *m)
{
    size_t count = 0;
    for (size_t k = 0; k < n; k++)
        count += replies[k].list.header && !removed_members_find(&replies[k].list, m);
    return count;
}

/* A majority of the remaining members must confirm the removal. Another member counts as remaining
 * until two members report its removal, because one liar could otherwise be its own majority. */
static bool is_confirmed(struct turn *t, struct machines all, const struct machine *gone)
{
    struct reply *replies = arena_zalloc(&t->calls.arena, all.n * sizeof(*replies));
    size_t remaining = 0;
    for (size_t k = 0; k < all.n; k++)
        if (&all.v[k] != gone && all.v[k].has_issuer)
            replies[k] = ask(t, &all.v[k]);
    for (size_t k = 0; k < all.n; k++)
        remaining += replies[k].has_vote && count_confirmations(replies, all.n, &all.v[k]) < 2;
    return count_confirmations(replies, all.n, gone) > remaining / 2;
}

/* admit.c undoes a failed join itself, and lets the machine try again with the same keys. */
static bool is_joining(const struct turn *t, const struct machine *m)
{
    for (size_t k = 0; k < t->list.n; k++)
        if (t->list.v[k].state < INVITATION_USED &&
            strcmp(t->list.v[k].request.name, m->member) == 0)
            return true;
    return false;
}

/* The IDs are unknown for the first member, after an upgrade, and after a restore by hand. */
static enum rc record_ids(struct turn *t, const struct machine *m, uint64_t member_id)
{
    struct ca_dir ca;
    const struct machine *current = NULL; /* an operator may have confirmed it meanwhile */
    enum rc rc = turn_open_ca(t, &ca);
    if (rc == RC_OK)
        rc = machines_find(machines_list(&ca, &t->calls.arena), m->key, &current, t->err);
    if (rc == RC_OK) {
        struct machine next = *current;
        next.member_id = member_id;
        next.cluster_id = t->members.header->cluster_id;
        rc = machine_update(&ca, &next, t->err);
    }
    return turn_close_ca(t, &ca, rc);
}

static enum rc check_machine(struct turn *t, struct machines all, const struct machine *m)
{
    const struct pb_member *listed = removed_members_find(&t->members, m);
    struct revocation d = {.machine = m->key, .arena = &t->calls.arena};
    bool recorded = m->member_id && m->cluster_id == t->members.header->cluster_id;
    if (listed && m->has_issuer && !recorded)
        return listed->id ? record_ids(t, m, listed->id) : RC_OK;
    if (listed || !recorded)
        return RC_OK;
    if (is_joining(t, m) || !is_confirmed(t, all, m)) {
        t->a->removed_members_retry_ns = blocking_deadline(RETRY_MS);
        return RC_OK;
    }
    enum rc rc = revocation_run_in_turn(t, &d);
    if (rc == RC_OK)
        turn_report(t, "Revoked the machine %s, because the member %s was removed.", m->id,
                    m->member);
    if (rc == RC_OK && d.incomplete.rc != RC_OK)
        turn_report(t, "warning: %s. Run: moat pki revoke --machine %s", d.incomplete.text, m->id);
    return rc;
}

enum rc removed_members_check(struct turn *t)
{
    AUTO(buf_fini) struct buf state = {0};
    struct stat record = {0};
    if (t->lock_fd < 0 || !t->members.header)
        return RC_OK;
    (void)stat(turn_printf(t, "%s/record", t->a->opt.dir), &record);
    buf_append_u64(&state, (uint64_t)record.st_size);
    buf_append_u64(&state, t->members.header->cluster_id);
    for (size_t k = 0; k < t->members.members_n; k++) {
        buf_append_u64(&state, t->members.members[k].id);
        buf_append_slice(&state, t->members.members[k].name);
    }
    uint64_t seen = fnv_hash(FNV_SEED, buf_slice(&state));
    if (seen == t->a->removed_members_seen && blocking_now_ns() < t->a->removed_members_retry_ns)
        return RC_OK;
    t->a->removed_members_retry_ns = BLOCKING_FOREVER;
    AUTO(ca_close) struct ca_dir ca;
    enum rc rc = turn_read_ca(t, &ca);
    const struct machines all = machines_list(&ca, &t->calls.arena);
    for (size_t k = 0; k < all.n && rc == RC_OK; k++)
        if (*all.v[k].member && !all.v[k].revoked)
            rc = check_machine(t, all, &all.v[k]);
    t->a->removed_members_seen = rc == RC_OK ? seen : 0;
    return rc;
}
