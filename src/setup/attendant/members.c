/* members - adds, watches, promotes and removes the members that invitations bring. */
#include "core/text/outbound.h"
#include "net/fetch/get.h"
#include "setup/attendant/inner.h"
#include "setup/authority/member_url.h"
#include "wire/mailbox.h"

#include <inttypes.h>
#include <stdlib.h>

/* A newcomer is not reported as waiting for a partner that has come within this time. */
#define PARTNER_S 5
/* A member keeps its connection to a silent peer for up to 6 s (server/peer/sender.h). */
#define STALE_CONNECTION_MS 8000u
#define POLL_MS             250u
#define LINK_ERROR_MAX      125 /* bytes of a connection's error that are quoted */

#define FIRST_OUTBOUND_RELEASE "0.6"
#define UPGRADE_NEEDED         "upgrade that member" /* in a server's refusal */
#define MARK_PREFIX            MAILBOX_PREFIX "learner/"

const struct pb_member *members_with_id(const struct turn *t, uint64_t id)
{
    for (size_t i = 0; i < t->members.members_n; i++)
        if (t->members.members[i].id == id)
            return &t->members.members[i];
    return NULL;
}

const struct pb_member *members_with_name(const struct turn *t, const char *name)
{
    for (size_t i = 0; i < t->members.members_n; i++)
        if (slice_is(t->members.members[i].name, name))
            return &t->members.members[i];
    return NULL;
}

const struct pb_member *members_with_url(const struct turn *t, const char *peer_url)
{
    for (size_t i = 0; i < t->members.members_n; i++)
        for (size_t k = 0; k < t->members.members[i].peer_urls_n; k++)
            if (slice_eq_fold(t->members.members[i].peer_urls[k], slice_str(peer_url)))
                return &t->members.members[i];
    return NULL;
}

bool attendant_sees_member(const struct pb_level_response *level, uint64_t id, const char *name)
{
    for (size_t i = 0; i < level->members_n; i++) {
        const struct pb_level_member *m = &level->members[i];
        if ((m->id == id || (name && slice_is(m->name, name))) && m->supported_level > 0)
            return true;
    }
    return false;
}

static bool is_outbound(const struct pb_member *m)
{
    return m && outbound_in_urls(m->peer_urls, m->peer_urls_n);
}

static bool has_link_to_reachable(struct turn *t, uint64_t id)
{
    for (size_t i = 0; i < t->members.members_n; i++) {
        const struct pb_member *m = &t->members.members[i];
        struct pb_diagnose_response seen;
        if (is_outbound(m) || m->is_learner ||
            rotation_diagnose(t, m, SLICE_LIT(""), &seen) != RC_OK)
            continue;
        for (size_t k = 0; k < seen.peers_n; k++)
            if (seen.peers[k].id == id && seen.peers[k].connected)
                return true;
    }
    return false;
}

enum rc members_is_connected(struct turn *t, uint64_t id, bool *out)
{
    struct pb_level_response level = {0};
    enum rc rc = calls_run(&t->calls, METHOD_LEVEL_GET, &(struct pb_level_request){0}, &level);
    *out = rc == RC_OK && attendant_sees_member(&level, id, NULL);
    /* Outbound members at different sites never connect to each other. */
    if (rc == RC_OK && !*out && level.header && is_outbound(members_with_id(t, id)) &&
        is_outbound(members_with_id(t, level.header->member_id)))
        *out = has_link_to_reachable(t, id);
    return calls_explain(&t->calls, rc, "ask which members are connected", t->err);
}

enum rc members_list_running(struct turn *t, uint64_t except, struct texts *out)
{
    struct arena *arena = &t->calls.arena;
    struct pb_level_response level = {0};
    enum rc rc = calls_run(&t->calls, METHOD_LEVEL_GET, &(struct pb_level_request){0}, &level);
    for (size_t i = 0; i < t->members.members_n && rc == RC_OK; i++) {
        const struct pb_member *m = &t->members.members[i];
        struct address peer;
        if (m->id != except && m->peer_urls_n > 0 && attendant_sees_member(&level, m->id, NULL) &&
            member_url_parse(arena_string(arena, m->peer_urls[0]), &peer, NULL) == RC_OK)
            texts_add(out, arena, peer.name);
    }
    return calls_explain(&t->calls, rc, "ask which members are connected", t->err);
}

static const char *find_link_error(struct turn *t, uint64_t id)
{
    struct pb_diagnose_response seen = {0};
    if (calls_run(&t->calls, METHOD_DIAGNOSE, &(struct pb_diagnose_request){0}, &seen) != RC_OK)
        return "";
    for (size_t i = 0; i < seen.peers_n; i++)
        if (seen.peers[i].id == id)
            return arena_string(&t->calls.arena, seen.peers[i].error);
    return "";
}

/* Cut a text between two words, so that the advice after it still fits into a message. */
static const char *shorten(struct turn *t, const char *text)
{
    int n = LINK_ERROR_MAX;
    if (strlen(text) <= LINK_ERROR_MAX)
        return text;
    while (n > LINK_ERROR_MAX / 2 && text[n] != ' ')
        n--;
    return turn_printf(t, "%.*s ...", n, text);
}

const char *members_explain_unreachable(struct turn *t, const struct invitation *i)
{
    struct address peer = {0};
    char address[ADDRESS_TEXT_MAX];
    if (outbound_is_url(slice_str(i->request.peer_url)))
        return turn_printf(t,
                           "the new outbound member has not connected for %d s, so the learner was "
                           "removed. Check that its server runs, and can connect to the other "
                           "members' %s ports. Then run `moat join` again with the same token",
                           ATTENDANT_UNREACHABLE_S, *i->request.ssh_host ? "SSH" : "peer");
    const char *why = shorten(t, find_link_error(t, i->member_id));
    (void)!member_url_parse(i->request.peer_url, &peer, NULL);
    const unsigned port =
        *i->request.ssh_host ? (unsigned)strtoul(i->request.ssh_host, NULL, 10) : peer.port;
    return turn_printf(
        t,
        "the cluster could not reach the new member at %s for %d s%s%s%s, so the learner was "
        "removed. Check that its server runs and that the other members can connect to TCP port %u "
        "there; behind NAT, leave --address out. Then run `moat join` again with the same token",
        address_format(&peer, address), ATTENDANT_UNREACHABLE_S, *why ? " (" : "", why,
        *why ? ")" : "", port);
}

/* A member that has not started has no name yet, and any name will do for it. */
const char *members_initial_cluster(struct turn *t, const struct invitation *newcomer)
{
    AUTO(buf_fini) struct buf text = {0};
    for (size_t i = 0; i < t->members.members_n; i++) {
        const struct pb_member *m = &t->members.members[i];
        const char *name = m->id == newcomer->member_id ? newcomer->request.name
                           : m->name.n > 0              ? arena_string(&t->calls.arena, m->name)
                                                        : turn_printf(t, "%" PRIx64, m->id);
        for (size_t k = 0; k < m->peer_urls_n; k++)
            buf_printf(&text, "%s%s=%.*s", text.n ? "," : "", name, (int)m->peer_urls[k].n,
                       (const char *)m->peer_urls[k].p);
    }
    return arena_string(&t->calls.arena, buf_slice(&text));
}

/* ---- Adding and removing ---- */

/* The key that tells `moat doctor` that a member is a learner on purpose. */
static const char *mark_of(struct turn *t, uint64_t id)
{
    return turn_printf(t, MARK_PREFIX "%" PRIx64, id);
}

enum rc members_unmark(struct turn *t, uint64_t id)
{
    enum rc rc = calls_delete(&t->calls, mark_of(t, id), false);
    return calls_explain(&t->calls, rc, "delete a learner's mark", t->err);
}

/* A member's first start fails if the membership differs from its initial-cluster, so newcomers
 * start one after another. */
static const struct invitation *find_starting(const struct turn *t)
{
    for (size_t i = 0; i < t->list.n; i++) {
        const struct invitation *other = &t->list.v[i];
        const struct pb_member *m = members_with_id(t, other->member_id);
        if (other->state == INVITATION_JOINING && m && m->name.n == 0)
            return other;
    }
    return NULL;
}

static const char *explain_refused_add(struct turn *t)
{
    struct err why = {0};
    if (calls_failed_with(&t->calls, ETCD_TOO_MANY_LEARNERS))
        return "the cluster has as many learners as its setting max-learners allows: promote or "
               "remove a learner, or raise that setting on the members";
    (void)calls_explain(&t->calls, RC_INVALID, "add a member", &why);
    return turn_printf(t, "the cluster %s%s", why.text,
                       calls_failed_with(&t->calls, ETCD_UNHEALTHY)
                           ? ". If a member is lost, run: moat invite --member --replace NAME"
                           : "");
}

/* The member that answers checks the other members' releases, unless its own is older. */
static enum rc check_release(struct turn *t, const char **refusal)
{
    static const char series[] = "\nmoat_info{version=\"";
    struct arena *arena = &t->calls.arena;
    const struct pb_member *m =
        t->members.header ? members_with_id(t, t->members.header->member_id) : NULL;
    if (!m || m->client_urls_n == 0)
        return RC_OK;
    const char *at = strstr(members_fetch_metrics(t, arena_string(arena, m->client_urls[0]),
                                                  blocking_deadline(CALLS_TIMEOUT_MS)),
                            series);
    const char *release =
        at ? arena_string(arena, slice_before(slice_str(at + strlen(series)), '"')) : NULL;
    if (!release || strverscmp(release, FIRST_OUTBOUND_RELEASE) >= 0)
        return RC_OK;
    *refusal = turn_printf(t,
                           "the cluster cannot add an outbound member, because the member %s runs "
                           "moat %s: upgrade all members, and run `moat join` again",
                           arena_string(arena, m->name), release);
    return RC_VERSION;
}

static enum rc add(struct turn *t, const struct invitation *i, const char **waits_for)
{
    struct slice url = slice_str(i->request.peer_url);
    const struct pb_member_add_request r = {
        .peer_urls = &url, .peer_urls_n = 1, .is_learner = true};
    const struct invitation *starting = find_starting(t);
    if (starting) {
        *waits_for = turn_printf(t, "%s must start first", starting->request.name);
        return RC_AGAIN;
    }
    enum rc rc = outbound_is_url(url) ? check_release(t, waits_for) : RC_OK;
    if (rc != RC_OK)
        return rc;
    rc = calls_run(&t->calls, METHOD_MEMBER_ADD, &r, NULL);
    if (rc == RC_INVALID) {
        *waits_for = explain_refused_add(t);
        return outbound_is_url(url) && strstr(*waits_for, UPGRADE_NEEDED) ? RC_VERSION : RC_AGAIN;
    }
    return rc == RC_OK ? turn_list_members(t)
                       : calls_explain(&t->calls, rc, "add a member", t->err);
}

/* No member had the peer URL when the request was accepted, so a member that has it now was added
 * by an attendant that was interrupted. */
enum rc members_add_learner(struct turn *t, struct invitation *i, const char **waits_for)
{
    enum rc rc = members_with_url(t, i->request.peer_url) ? RC_OK : add(t, i, waits_for);
    const struct pb_member *m = members_with_url(t, i->request.peer_url);
    if (rc != RC_OK)
        return rc;
    if (!m) {
        *waits_for = "the learner was removed just after it was added";
        return RC_AGAIN;
    }
    i->member_id = m->id;
    rc = calls_put(&t->calls, mark_of(t, m->id),
                   slice_str(i->terms.standby ? "standby" : "waiting"));
    return calls_explain(&t->calls, rc, "mark the learner", t->err);
}

enum rc members_remove(struct turn *t, uint64_t id)
{
    enum rc rc = calls_ensure(&t->calls, METHOD_MEMBER_REMOVE,
                              &(struct pb_member_remove_request){id}, ETCD_MEMBER_NOT_FOUND);
    if (rc != RC_OK)
        return calls_explain(&t->calls, rc, turn_printf(t, "remove the member %" PRIx64, id),
                             t->err);
    rc = members_unmark(t, id);
    return rc == RC_OK ? turn_list_members(t) : rc;
}

/* ---- Promoting ---- */

/* A member publishes its name only after it has applied the entry that added it. */
static enum rc has_caught_up(struct turn *t, const struct invitation *i, bool *out)
{
    const struct pb_member *m = members_with_id(t, i->member_id);
    *out = false;
    if ((i->state != INVITATION_JOINING && i->state != INVITATION_HELD) || i->cancelled || !m ||
        !m->is_learner || m->name.n == 0)
        return RC_OK;
    return members_is_connected(t, m->id, out);
}

static enum rc promote(struct turn *t, struct invitation *i)
{
    enum rc rc = calls_run(&t->calls, METHOD_MEMBER_PROMOTE,
                           &(struct pb_member_promote_request){i->member_id}, NULL);
    if (rc == RC_INVALID) /* it is behind again; the next turn tries again */
        return RC_OK;
    return rc == RC_OK ? turn_list_members(t)
                       : calls_explain(&t->calls, rc, "promote a learner", t->err);
}

static enum rc hold(struct turn *t, struct invitation *i)
{
    for (size_t k = 0; k < t->list.n; k++) {
        const struct invitation *other = &t->list.v[k];
        if (other != i && other->terms.kind == TOKEN_MEMBER &&
            (other->state == INVITATION_ADDING || other->state == INVITATION_JOINING) &&
            t->now_s - other->used_s < PARTNER_S)
            return RC_OK;
    }
    if (i->state == INVITATION_HELD)
        return RC_OK;
    i->state = INVITATION_HELD;
    return turn_note(
        t, i,
        "%s has caught up. It stays a learner until one more member has joined, because "
        "an even number of voters adds no fault tolerance.",
        i->request.name);
}

static enum rc keep_as_standby(struct turn *t, struct invitation *i)
{
    i->state = INVITATION_USED;
    return turn_note(t, i,
                     "%s has caught up, and stays a learner as a standby. To make it a voter, run: "
                     "moat ctl member promote %" PRIx64,
                     i->request.name, i->member_id);
}

enum rc members_promote(struct turn *t)
{
    struct invitation **ready = arena_alloc(&t->calls.arena, (t->list.n + 1) * sizeof(void *));
    size_t ready_n = 0;
    int64_t wanted = 0;
    enum rc rc = RC_OK;
    for (size_t k = 0; k < t->list.n && rc == RC_OK; k++) {
        struct invitation *i = &t->list.v[k];
        bool caught_up = false;
        rc = has_caught_up(t, i, &caught_up);
        if (caught_up && i->terms.standby)
            rc = keep_as_standby(t, i);
        else if (caught_up)
            ready[ready_n++] = i;
        if (i->state < INVITATION_USED && i->terms.members > wanted)
            wanted = i->terms.members;
    }
    int64_t total = (int64_t)(t->a->voters + ready_n);
    if (rc == RC_OK && ready_n > 0 && total < wanted && total % 2 == 0)
        rc = hold(t, ready[--ready_n]);
    for (size_t k = 0; k < ready_n && rc == RC_OK; k++)
        rc = promote(t, ready[k]);
    if (rc == RC_OK && wanted > 0 && (int64_t)t->a->voters >= wanted && !t->cluster.founded) {
        t->cluster.founded = true;
        rc = turn_save_cluster(t);
    }
    return rc;
}

/* ---- Replacing ---- */

const struct pb_member *members_find_replaced(struct turn *t, const char *name)
{
    const struct pb_member *named = members_with_name(t, name);
    char *end = NULL;
    uint64_t id = strtoull(name, &end, 16);
    return named || *end ? named : members_with_id(t, id);
}

enum rc members_check_lost(struct turn *t, const char *name)
{
    const struct pb_member *m = members_find_replaced(t, name);
    bool alive = false;
    enum rc rc = m ? members_is_connected(t, m->id, &alive) : RC_OK;
    const uint64_t deadline_ns = blocking_deadline(STALE_CONNECTION_MS);
    while (rc == RC_OK && alive && blocking_now_ns() < deadline_ns &&
           rotation_diagnose(t, m, SLICE_LIT(""), &(struct pb_diagnose_response){0}) != RC_OK) {
        rc = calls_pause(&t->a->loop, blocking_deadline(POLL_MS));
        if (rc == RC_OK)
            rc = members_is_connected(t, m->id, &alive);
    }
    if (rc != RC_OK || !alive)
        return rc;
    return err_set(t->err, RC_EXISTS,
                   "the member %s is alive, so it was not removed: stop it and run this command "
                   "again, or add a member without --replace",
                   name);
}

/* Return the newest invitation that has brought or replaced a member with this name, or NULL. */
static const struct invitation *find_last_invitation(const struct turn *t, const char *name)
{
    for (size_t k = t->list.n; k-- > 0;) {
        const struct invitation *i = &t->list.v[k];
        if (i->terms.kind == TOKEN_MEMBER &&
            (strcmp(i->request.name, name) == 0 || strcmp(i->terms.replace, name) == 0))
            return i;
    }
    return NULL;
}

/* A mark outlasts a promotion by hand and a restore, and has only the member's ID. */
enum rc members_find_past(struct turn *t, const char *name, enum members_past *out)
{
    const struct pb_member *m = members_find_replaced(t, name);
    const struct invitation *last = find_last_invitation(t, name);
    struct pb_range_response marks = {0};
    *out = !m && last && last->terms.standby ? PAST_STANDBY : PAST_OTHER;
    if (m ? !m->is_learner : last != NULL)
        return RC_OK;
    enum rc rc = calls_get_prefix(&t->calls, MARK_PREFIX, false, &marks);
    for (size_t k = 0; rc == RC_OK && k < marks.kvs_n; k++) {
        const char *key = arena_string(&t->calls.arena, marks.kvs[k].key);
        const struct pb_member *owner =
            members_with_id(t, strtoull(key + strlen(MARK_PREFIX), NULL, 16));
        if (owner == m && slice_is(marks.kvs[k].value, "standby"))
            *out = m ? PAST_STANDBY : PAST_MAYBE_STANDBY;
    }
    return calls_explain(&t->calls, rc, "read the learners' marks", t->err);
}
