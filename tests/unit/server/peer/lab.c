#include "lab.h"

#include "db/mvcc/map_storage.h"
#include "server/peer/sniff.h"
#include "wire/raft_request.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define WAIT_S 60u /* a hang, on any machine */

/* ---- Time ---- */

static uint64_t now(struct clock *c)
{
    const struct lab *l = CONTAINER_OF(c, struct lab, clock);
    return env_now_ns(io_loop_env(l->sides[0].loop)) + l->skipped_ns;
}

void lab_skip_ms(struct lab *l, uint64_t ms)
{
    l->skipped_ns += ms * NS_PER_MS;
}

static void on_turn(void *arg)
{
    struct side *s = arg;
    if (!s->member)
        return;
    if (member_turn(s->member))
        io_loop_again(s->loop);
    for (unsigned q = 0; q < QUEUE_COUNT; q++) {
        if (!sim_workers_idle(&s->workers, (enum worker_queue)q))
            io_loop_again(s->loop);
        worker_drain(&s->workers.workers, (enum worker_queue)q);
    }
    peers_turn(s->peers);
}

static bool has_turned(void *arg)
{
    unsigned *calls = arg;
    return (*calls)++ > 0;
}

void lab_turns(struct lab *l, unsigned n)
{
    for (unsigned turn = 0; turn < n; turn++) {
        timers_run(&l->timers, now(&l->clock));
        for (size_t i = 0; i < LAB_SIDES; i++) {
            unsigned calls = 0;
            io_loop_run_until(l->sides[i].loop, 1, has_turned, &calls);
        }
    }
}

void lab_until(struct lab *l, bool (*is)(struct lab *l))
{
    struct env *env = io_loop_env(l->sides[0].loop);
    uint64_t end = env_now_ns(env) + WAIT_S * (uint64_t)NS_PER_S;
    while (!is(l)) {
        assert_true(env_now_ns(env) < end);
        lab_turns(l, 1);
    }
}

/* ---- What is said ---- */

static void write_log(struct log *log, enum log_level level, const char *event,
                      const struct log_pair *pairs)
{
    struct lab *l = CONTAINER_OF(log, struct lab, log);
    size_t n = strlen(l->logged);
    (void)level;
    for (; pairs->name && n < sizeof(l->logged); pairs++)
        if (strcmp(pairs->name, "why") == 0)
            snprintf(l->logged + n, sizeof(l->logged) - n, "%s %.*s\n", event,
                     (int)pairs->value.s.n, (const char *)pairs->value.s.p);
}

/* ---- A member's surroundings ---- */

static enum rc open_storage(void *arg, struct member_identity *id, struct storage **out,
                            struct err *err)
{
    const struct side *s = arg;
    (void)err;
    *id = (struct member_identity){.cluster = LAB_CLUSTER, .member = s->id};
    *out = s->storage;
    return RC_OK;
}

static void on_stop(void *arg, enum rc rc, const char *sentence)
{
    (void)arg;
    (void)rc;
    fail_msg("%s", sentence);
}

static void wake(void *arg, uint64_t to)
{
    struct side *s = arg;
    if (s->peers)
        peers_wake(s->peers, to);
}

static void on_snapshot(void *arg, uint64_t leader, uint64_t index)
{
    struct side *s = arg;
    (void)leader;
    s->lacks = index;
}

/* A side stands in for its storage, and for each image of it. */
static enum rc open_image(struct storage *storage, struct image **out, uint64_t *size)
{
    struct side *s = (void *)storage;
    if (s->state.n == 0)
        return RC_NO_SPACE;
    s->images++;
    *out = (void *)s;
    *size = s->state.n;
    return RC_OK;
}

static enum rc read_image(struct image *image, uint64_t at, size_t n, uint8_t *out)
{
    struct side *s = (void *)image;
    memcpy(out, s->state.p + at, n);
    s->read += n;
    return RC_OK;
}

static void close_image(struct image *image)
{
    struct side *s = (void *)image;
    s->images--;
}

static enum rc verify_image(struct image *image, size_t bytes)
{
    struct side *s = (void *)image;
    (void)bytes;
    return ++s->verified % 3 ? RC_AGAIN : s->damaged ? RC_CORRUPT : RC_OK;
}

static const struct peers_images images = {open_image, read_image, close_image, verify_image};

static enum rc adopt(void *arg, const char *path, uint64_t *index, struct err *err)
{
    const struct side *s = arg;
    *index = 1;
    return s->rejects ? err_set(err, RC_IO, "no mark in %s", path) : RC_OK;
}

static void on_state(void *arg, const char *path, uint64_t index)
{
    (void)index;
    struct side *s = arg;
    free(s->received);
    s->received = strdup(path);
}

static void on_removed(void *arg)
{
    struct side *s = arg;
    s->removed++;
}

static void on_unconfirmed(void *arg, enum rc rc, const char *sentence)
{
    struct side *s = arg;
    (void)sentence;
    assert_int_not_equal(rc, RC_OK);
    s->stopped++;
}

/* ---- Connections ---- */

struct visitor {
    struct side *side;
    struct slice address;
};

static struct layer *on_known(void *arg, bool member)
{
    const struct visitor *v = arg;
    assert_true(member);
    return peers_accept(v->side->peers, v->address, NULL, false);
}

static struct layer *on_accept(void *arg, struct io_conn *c, struct slice peer)
{
    struct side *s = arg;
    (void)c;
    if (s->instead)
        return s->instead(s);
    struct visitor *v = malloc(sizeof(*v));
    assert_non_null(v);
    *v = (struct visitor){s, peer};
    return peer_sniff_new(&(struct peer_sniff_options){
        .arg = v, .next = on_known, .free_arg = free, .env = &s->outside});
}

static void bind_at(struct side *s)
{
    struct err err = {0};
    struct io_listener_options opt = {.address = {.kind = IO_ADDRESS_TCP, .host = "127.0.0.1"},
                                      .limits = IO_LIMITS_DEFAULT,
                                      .arg = s,
                                      .on_accept = on_accept};
    opt.address.port = s->port;
    if (io_listener_bind(s->loop, &opt, &s->listener, &err) != RC_OK)
        fail_msg("%s", err.text);
    s->port = io_listener_port(s->listener);
}

void lab_listen(struct lab *l, size_t i)
{
    struct side *s = &l->sides[i];
    struct err err = {0};
    if (!s->listener)
        bind_at(s);
    if (io_listener_begin(s->listener, &err) != RC_OK)
        fail_msg("%s", err.text);
}

/* ---- Life ---- */

void lab_start(struct lab *l, size_t i)
{
    struct side *s = &l->sides[i];
    struct err err = {0};
    enum rc rc = member_open(&(struct member_options){.env = &s->env,
                                                      .address = s->url,
                                                      .log_dir = "/wal",
                                                      .segment_bytes = 1u << 20,
                                                      .trim_step = 1000,
                                                      .trailing = 1000,
                                                      .entry_bytes_max = 1u << 20,
                                                      .election_ms = 300,
                                                      .heartbeat_ms = 50,
                                                      .storage_name = "storage",
                                                      .arg = s,
                                                      .open_storage = open_storage,
                                                      .beginning = &l->beginning,
                                                      .wake = wake,
                                                      .on_snapshot = on_snapshot,
                                                      .on_stop = on_stop},
                             &s->member, &err);
    if (rc != RC_OK)
        fail_msg("%s", err.text);
    s->peers = peers_new(&(struct peers_options){.loop = s->loop,
                                                 .member = s->member,
                                                 .cluster = LAB_CLUSTER,
                                                 .self = s->id,
                                                 .urls = s->url,
                                                 .instance = l->instance ? ++l->instance : 0,
                                                 .spool = s->spool,
                                                 .arg = s,
                                                 .storage = (void *)s,
                                                 .images = &images,
                                                 .adopt = adopt,
                                                 .on_state = on_state,
                                                 .on_removed = on_removed,
                                                 .on_stop = on_unconfirmed});
    s->peers->env = &s->outside; /* so that its time jumps, too */
    lab_listen(l, i);
}

void lab_stop(struct lab *l, size_t i)
{
    struct side *s = &l->sides[i];
    struct peers *p = s->peers;
    io_listener_close(s->listener);
    s->listener = NULL;
    s->peers = NULL;
    peers_free(p);
    member_stop(s->member);
    member_free(s->member);
    s->member = NULL;
    sim_disk_restart(s->disk);
}

static void make_side(struct lab *l, size_t i)
{
    struct side *s = &l->sides[i];
    struct err err = {0};
    s->lab = l;
    s->id = LAB_FIRST + i;
    if (io_loop_new(&(struct io_loop_options){.log = &l->log}, &s->loop, &err) != RC_OK)
        fail_msg("%s", err.text);
    io_loop_on_turn(s->loop, on_turn, s);
    s->outside = *io_loop_env(s->loop);
    s->outside.clock = &l->clock;
    s->outside.timers = &l->timers;
    s->outside.log = &l->log;
    bind_at(s);
    snprintf(s->url, sizeof(s->url), "http://127.0.0.1:%u", s->port);
    snprintf(s->spool, sizeof(s->spool), "%s/%zu", l->dir, i);
    rng_seed(&s->rng, i + 1);
    s->disk = sim_disk_new(&s->rng);
    s->storage = map_storage_new();
    sim_workers_init(&s->workers);
    s->env = s->outside;
    s->env.rng = &s->rng;
    s->env.disk = sim_disk_env(s->disk);
    s->env.workers = &s->workers.workers;
    l->servers[i] = (struct consensus_server){s->id, s->url};
}

static void make_beginning(struct lab *l)
{
    struct pb_member members[LAB_SIDES] = {0};
    struct slice urls[LAB_SIDES];
    struct buf body = {0};
    for (size_t i = 0; i < LAB_SIDES; i++) {
        urls[i] = slice_str(l->sides[i].url);
        members[i] =
            (struct pb_member){.id = LAB_FIRST + i, .peer_urls = &urls[i], .peer_urls_n = 1};
    }
    wire_encode(&wire_member_begin_request, &(struct pb_member_begin_request){members, LAB_SIDES},
                &body);
    raft_request_begin(&l->command, 1);
    raft_request_embed(&l->command, RAFT_REQUEST_MEMBER_BEGIN, buf_slice(&body));
    buf_fini(&body);
    l->beginning = (struct consensus_bootstrap){l->servers, LAB_SIDES, buf_slice(&l->command)};
}

void lab_open(struct lab *l)
{
    *l = (struct lab){.clock = {.mono_ns = now, .wall_ns = now}};
    l->log.write = write_log;
    snprintf(l->dir, sizeof(l->dir), "/tmp/moat-peer-XXXXXX");
    assert_non_null(mkdtemp(l->dir));
    for (size_t i = 0; i < LAB_SIDES; i++)
        make_side(l, i);
    make_beginning(l);
}

void lab_close(struct lab *l)
{
    for (size_t i = 0; i < LAB_SIDES; i++) {
        struct side *s = &l->sides[i];
        if (s->member)
            lab_stop(l, i);
        if (s->listener)
            io_listener_close(s->listener);
        assert_int_equal(s->images, 0);
        storage_close(s->storage);
        sim_disk_free(s->disk);
        if (s->received)
            assert_int_equal(unlink(s->received), 0);
        free(s->received);
    }
    for (size_t i = 0; i < LAB_SIDES; i++)
        io_loop_free(l->sides[i].loop);
    assert_true(timers_next(&l->timers) == TIMERS_NEVER);
    timers_fini(&l->timers);
    buf_fini(&l->command);
    assert_int_equal(rmdir(l->dir), 0); /* no temporary file is left */
}

/* ---- How it is ---- */

size_t lab_leader(const struct lab *l)
{
    for (size_t i = 0; i < LAB_SIDES; i++)
        if (l->sides[i].member && consensus_is_leader(member_consensus(l->sides[i].member)))
            return i;
    return LAB_SIDES;
}

bool lab_all_connected(struct lab *l)
{
    for (size_t i = 0; i < LAB_SIDES; i++)
        for (size_t k = 0; k < LAB_SIDES; k++)
            if (l->sides[i].member && l->sides[k].member &&
                !member_reaches(l->sides[i].member, LAB_FIRST + k))
                return false;
    return true;
}

struct write {
    struct member_proposal proposal;
    bool told;
    enum etcd_error error;
};

static struct write *writing; /* lab_write waits for it */

static void done(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    struct write *w = CONTAINER_OF(p, struct write, proposal);
    (void)why;
    buf_fini(&reply->body);
    w->told = true;
    w->error = reply->error;
}

static bool is_written(struct lab *l)
{
    (void)l;
    return writing->told;
}

static bool has_leader(struct lab *l)
{
    return lab_leader(l) < LAB_SIDES;
}

void lab_write(struct lab *l, uint32_t field, const struct wire_message *type, const void *request)
{
    static const struct member_proposal_ops ops = {.done = done};
    struct write w = {.proposal.ops = &ops};
    struct buf body = {0};
    lab_until(l, has_leader);
    wire_encode(type, request, &body);
    writing = &w;
    assert_true(member_propose(l->sides[lab_leader(l)].member, &w.proposal,
                               &(struct member_request){.field = field, .body = buf_slice(&body)}));
    buf_fini(&body);
    lab_until(l, is_written);
    assert_int_equal(w.error, ETCD_OK);
}
