#include "core/base/mem.h"
#include "db/member/clone.h"
#include "db/member/vote_relay.h"
#include "db/mvcc/map_storage.h"
#include "sim/lib/cluster_inner.h"

#include <stdio.h>
#include <stdlib.h>

struct site *site_of(struct cluster *c, uint64_t member)
{
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if (s->links.id == member && !s->is_copy)
            return s;
    return NULL;
}

struct site *cluster_pick(struct cluster *c, bool up)
{
    struct site *found[CLUSTER_MEMBERS_MAX];
    size_t n = 0;
    for (struct site *s = site_after(c, NULL); s; s = site_after(c, s))
        if ((s->up && !site_needs_repair(s)) || !up)
            found[n++] = s;
    return n > 0 ? found[rng_below(&c->rng, n)] : NULL;
}

/* ---- What it says ---- */

/* If the WAL reports an entry as durable, its term is on the disk too (R2). That is most in doubt
 * when the disk has just come back: a loss of power shows it (check_start). */
static void note_applied_term(struct site *s, uint64_t term)
{
    struct cluster *c = s->c;
    if (term <= s->applied_term)
        return;
    s->applied_term = term;
    if (s->up && s->schedule.hung_until_ns + 10 * (uint64_t)NS_PER_MS > c->now_ns &&
        rng_chance(&c->rng, c->odds.after_hang_power_loss_ppm) && !c->healing)
        sim_disk_die_at(s->disk, 0);
}

static void applied(struct member_observer *o, struct state *state, const struct wal_entry *e,
                    struct member_proposal *p, const struct state_reply *reply, uint64_t took_ns)
{
    struct site *s = CONTAINER_OF(o, struct site, observer);
    struct cluster *c = s->c;
    struct slice body = e->kind == WAL_COMMAND ? e->body : (struct slice){0};
    bool first = e->index > c->checker.applied;
    (void)took_ns;
    if (c->losses.unjudged) {
        mistakes_applied(s, state, e->index);
        return;
    }
    if (s->foreign && e->index <= CLUSTER_FOUNDING_INDEX)
        return;
    durable_applied(s, e, first);
    levels_applied(s, state, body, first);
    const char *wrong = checker_entry(&c->checker, e->index, body, reply,
                                      bit_flip_intact_hash(&s->damage.row, state));
    if (!wrong)
        wrong = checker_v2(&c->checker, e->index, state);
    if (!wrong)
        wrong = checker_limits(&c->checker, e->index, state);
    if (!wrong && first && s->lost)
        wrong = "it has lost its data, and takes part in the cluster";
    if (!wrong && first && body.n > 0)
        renewals_applied(c, e);
    if (!wrong && first)
        wrong = promises_judge(&c->promises, e, reply, false);
    if (wrong)
        cluster_fail(c, "member %zu, entry %llu: %s", s->at, (unsigned long long)e->index, wrong);
    if (!wrong && e->kind == WAL_CHANGE && s->up &&
        consensus_configuration_index(s->node.consensus) < e->index)
        cluster_fail(c, "member %zu forgets the configuration of entry %llu", s->at,
                     (unsigned long long)e->index);
    if (!wrong && first && body.n > 0)
        admin_applied(c, body, reply);
    if (first && e->kind == WAL_CHANGE)
        admin_configured(c, e);
    if (e->index <= durable_index(s))
        note_applied_term(s, e->term);
    clients_applied(s, p, e);
}

static void on_snapshot(void *arg, uint64_t leader, uint64_t index)
{
    struct site *s = arg;
    if (s->fetch_ns != 0)
        return;
    s->fetch_from = site_of(s->c, leader);
    s->fetch_index = index;
    s->fetch_ns = s->c->now_ns + 1 + odds_within_ms(&s->c->rng, s->c->odds.snapshot_ms);
}

/* ---- Life and death ---- */

static void lose_disk(struct site *s, bool power_loss)
{
    struct cluster *c = s->c;
    if (power_loss)
        sim_disk_crash(s->disk, &c->rng);
    else
        sim_disk_restart(s->disk);
    s->fails = false;
    map_storage_power_loss(s->storage,
                           power_loss && rng_chance(&c->rng, c->odds.commit_undone_ppm));
    bool quick = rng_chance(&c->rng, c->odds.quick_restart_ppm);
    s->start_ns =
        c->now_ns + odds_within_ms(&c->rng, quick ? c->odds.quick_restart_ms : c->odds.down_ms);
}

static void end(struct site *s)
{
    sim_disk_die_at(s->disk, 0);
    s->up = s->expires_leases = false;
    s->has_started = !clone_is_starting(s->node.member);
    net_down(s);
    clients_gone(s);
    node_crash(&s->node);
    memset(s->schedule.v, 0, sizeof(s->schedule.v));
    s->fetch_ns = s->configured = s->settled = s->transfer_until_ns = 0;
    s->known = s->guests = 0;
    if (s->c->manager)
        s->c->manager->closed(s);
}

void site_close(struct site *s, bool power_loss)
{
    struct cluster *c = s->c;
    cluster_say(c, "member %zu %s", s->at, power_loss ? "loses power" : "is closed or killed");
    c->out->crashes++;
    cluster_trace(c, 5, s->at);
    durable_note(s);
    c->out->power_losses_ahead += power_loss && state_applied(s->node.state) > s->durable.index;
    if (power_loss)
        net_silence(s);
    end(s);
    for (struct site *o = site_after(c, NULL); o; o = site_after(c, o))
        if (o->up && !power_loss && !s->is_copy) /* its kernel still answers */
            net_refuse(o, s);
    lose_disk(s, power_loss);
    operator_note_stop(s);
}

/* What storage holds must be the state of that entry. And what others were told in a term rests on
 * the vote in it (R1). */
static void check_start(struct site *s)
{
    struct cluster *c = s->c;
    uint64_t index = state_applied(s->node.state);
    const char *wrong =
        index <= c->checker.applied
            ? checker_state(&c->checker, index, bit_flip_intact_hash(&s->damage.row, s->node.state))
            : NULL;
    if (wrong)
        cluster_fail(c, "member %zu after a start at entry %llu: %s", s->at,
                     (unsigned long long)index, wrong);
    if (consensus_term(s->node.consensus) < s->durable.promised_term)
        cluster_fail(c, "member %zu has spoken in term %llu, and forgets it", s->at,
                     (unsigned long long)s->durable.promised_term);
    if (consensus_term(s->node.consensus) < consensus_applied_term(s->node.consensus))
        cluster_fail(c, "member %zu is in an earlier term than its database", s->at);
    if (consensus_term(s->node.consensus) < s->applied_term)
        cluster_fail(c, "member %zu has applied an entry of term %llu that was not on its disk",
                     s->at, (unsigned long long)s->applied_term);
    cluster_say(c, "member %zu starts: applied %llu", s->at, (unsigned long long)index);
}

/* Return the lifecycle event of a failed open. Only an injected fault may be its cause. */
static unsigned explain_failure(struct site *s, enum rc rc, const struct err *err)
{
    struct cluster *c = s->c;
    if (operator_excuse(s, rc))
        return LIFE_LOST_DATA;
    bool finds_damage = rc == RC_CORRUPT && s->node.damaged && !sim_disk_dead(s->disk);
    if (damage_excuse(s, rc) || sim_disk_dead(s->disk) || s->fails || s->full_until_ns != 0 ||
        levels_excuse(s, rc)) {
        lose_disk(s, sim_disk_dead(s->disk)); /* again */
    } else {
        c->losses.unjudged = false;
        cluster_fail(c, "member %zu does not start: %s", s->at,
                     err->text[0] ? err->text : s->node.why);
    }
    return finds_damage ? LIFE_DAMAGED : LIFE_FAILED;
}

unsigned site_open(struct site *s)
{
    struct cluster *c = s->c;
    struct err err = {0};
    const struct node_place place = {.disk = s->disk,
                                     .storage = s->storage,
                                     .now_ns = c->now_ns,
                                     .seed = rng_u64(&c->rng),
                                     .alone = s->alone,
                                     .repairs = s->process->state == LIFE_REPAIRING,
                                     .scrubs = c->opt.damage != 0,
                                     .long_log = c->opt.damage != 0 && c->opt.seed % 7 == 0,
                                     .byte_limit = c->calm_delay_ns == 0 && c->opt.seed % 7 == 3,
                                     .usual_limits = c->calm_delay_ns != 0,
                                     .usual_segments = c->calm_delay_ns != 0,
                                     .usual_leases = c->usual_leases,
                                     .checkpoints = c->calm_delay_ns == 0,
                                     .observer = &s->observer,
                                     .changes = s->audit,
                                     .links = &s->links,
                                     .name = s->name,
                                     .client_url = s->address};
    uint64_t applied_before = c->checker.applied;
    enum rc rc = node_start(&s->node, &place, &err);
    c->out->broken_installs += s->installs && rc != RC_OK;
    s->installs = false;
    if (rc != RC_OK)
        return explain_failure(s, rc, &err);
    if (s->process->reconciles)
        c->manager->opened(s);
    if (s->lan != 0)
        vote_relay_begin(s->node.member);
    if (s->lan != 0 && !s->has_started)
        clone_begin(s->node.member);
    s->up = true;
    s->opened_ns = c->now_ns;
    s->verdict_ns = 0;
    s->alone = s->alone && (s->node.stopped || sim_disk_dead(s->disk));
    s->known_seen = UINT64_MAX;
    s->before = (struct consensus_view){0};
    s->schedule.steady = c->calm_delay_ns != 0;
    s->node.wall_ns = V2_MODEL_WALL_NS + s->at * 300 * (uint64_t)NS_PER_MS; /* clocks differ */
    admission_started(s, applied_before);
    if (c->losses.unjudged) {
        mistakes_started(s);
    } else if (!s->lost && !s->damage.missing) {
        check_start(s);
        watchers_begin(&s->watchers, state_kv(s->node.state));
    }
    return 0;
}

void site_endanger_start(struct site *s)
{
    struct cluster *c = s->c;
    if (!c->healing && rng_chance(&c->rng, c->odds.start_power_loss_ppm))
        sim_disk_die_at(s->disk, sim_disk_effects(s->disk) +
                                     rng_below(&c->rng, c->odds.start_power_loss_ops));
}

void site_make(struct site *s, uint64_t id, const struct consensus_bootstrap *beginning, bool joins)
{
    struct cluster *c = s->c;
    for (size_t i = 0; i < CLUSTER_MEMBERS_MAX; i++) { /* they knew another one here */
        c->sites[i].known &= ~(1u << s->at);
        c->sites[i].guests &= ~(1u << s->at);
        c->sites[i].known_seen = UINT64_MAX;
        c->pipes[s->at][i].held = false;
    }
    *s = (struct site){.c = c, .at = s->at, .name = "member", .process = &s->own_process};
    c->existing |= 1u << s->at;
    snprintf(s->address, sizeof(s->address), "http://10.0.0.%llu:2380", (unsigned long long)id);
    s->links = (struct node_links){.id = id,
                                   .address = s->address,
                                   .beginning = beginning,
                                   .joins = joins,
                                   .arg = s,
                                   .wake = net_wake,
                                   .send_back = net_send_back,
                                   .reconnect = net_reconnect,
                                   .on_snapshot = on_snapshot};
    levels_choose(s);
    if (c->prioritized)
        s->links.leader_priority = (int32_t)rng_below(&c->rng, 3) - 1;
    s->observer = (struct member_observer){.applied = applied, .answers = true};
    watchers_init(&s->watchers, &c->checker.model);
    rng_seed(&s->disk_rng, rng_u64(&c->rng));
    s->disk = sim_disk_new(&s->disk_rng);
    sim_disk_lie(s->disk, c->opt.lies);
    s->storage = map_storage_new();
    s->start_ns = c->now_ns + odds_within_ms(&c->rng, c->odds.first_start_ms);
}

void site_free(struct site *s)
{
    if (s->up)
        end(s);
    bit_flip_undo(&s->damage.row, s->storage);
    storage_close(s->storage);
    sim_disk_free(s->disk);
    operator_drop_copy(s);
    s->up = false;
    s->c->existing &= ~(1u << s->at);
}
