/* fuzz: server/peer sim */
/* A member among others that say anything at all, once they have said who they are: it never
 * crashes, and goes on by itself. Input: the first byte says whether it leads. Then come messages,
 * each behind a byte: 0 lets time pass; else bit 7 says from whom it is, and the rest how long it
 * is. */
#include "core/base/must.h"
#include "db/mvcc/map_storage.h"
#include "db/raft/message.h"
#include "db/state/level.h"
#include "server/peer/receiver.h"
#include "sim/lib/node.h"
#include "wire/raft_request.h"

#include <stdlib.h>

#define FIRST  0x70u /* the member's ID; the others' follow */
#define OTHERS 2u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

struct bench {
    struct rng rng;
    struct sim_disk *disk;
    struct storage *storage;
    struct node_links links;
    struct consensus_server servers[1 + OTHERS];
    struct consensus_bootstrap beginning;
    struct buf command;
    struct node node;
    struct peers peers;
    struct other {
        struct layer_below below;
        struct layer *layer;
        bool over;
    } others[2 * OTHERS]; /* their links, then their connections for a state */
};

static void wake(void *arg, uint64_t to)
{
    (void)arg;
    (void)to;
}

static void on_snapshot(void *arg, uint64_t leader, uint64_t index)
{
    struct bench *b = arg;
    peers_fetch(&b->peers, leader, index);
}

static enum rc open_image(struct storage *storage, struct image **out, uint64_t *size)
{
    (void)storage;
    *out = NULL;
    *size = 1;
    return RC_OK;
}

static const struct peers_images images = {.open = open_image}; /* nothing is dialled here */

static enum rc adopt(void *arg, const char *path, uint64_t *index, struct err *err)
{
    (void)arg;
    (void)path;
    (void)err;
    *index = 1;
    return RC_OK;
}

static void on_state(void *arg, const char *path, uint64_t index)
{
    (void)index;
    struct bench *b = arg;
    (void)disk_unlink(b->node.env.disk, path, NULL);
}

static void on_removed(void *arg)
{
    (void)arg;
}

static void below_wake(struct layer_below *b)
{
    (void)b;
}

static void below_finish(struct layer_below *b)
{
    CONTAINER_OF(b, struct other, below)->over = true;
}

/* ---- Beginning ---- */

static void make_beginning(struct bench *b)
{
    static const char *const urls[] = {"http://a:1", "http://b:1", "http://c:1"};
    struct pb_member members[1 + OTHERS] = {0};
    struct slice texts[1 + OTHERS];
    struct buf body = {0};
    for (size_t i = 0; i <= OTHERS; i++) {
        b->servers[i] = (struct consensus_server){FIRST + i, urls[i]};
        texts[i] = slice_str(urls[i]);
        members[i] = (struct pb_member){.id = FIRST + i, .peer_urls = &texts[i], .peer_urls_n = 1};
    }
    wire_encode(&wire_member_begin_request, &(struct pb_member_begin_request){members, 1 + OTHERS},
                &body);
    raft_request_begin(&b->command, 1);
    raft_request_embed(&b->command, RAFT_REQUEST_MEMBER_BEGIN, buf_slice(&body));
    buf_fini(&body);
    b->beginning = (struct consensus_bootstrap){b->servers, 1 + OTHERS, buf_slice(&b->command)};
    b->links = (struct node_links){.id = FIRST,
                                   .address = urls[0],
                                   .beginning = &b->beginning,
                                   .arg = b,
                                   .wake = wake,
                                   .on_snapshot = on_snapshot};
}

static void feed(struct bench *b, size_t from, struct slice message)
{
    struct other *o = &b->others[from];
    struct buf bytes = {0};
    size_t begun = frame_begin(&bytes);
    buf_append_slice(&bytes, message);
    frame_end(&bytes, begun);
    if (!o->over && o->layer->ops->feed(o->layer, buf_slice(&bytes)) != RC_OK)
        o->over = true;
    buf_fini(&bytes);
}

static void hang_up(struct other *o)
{
    if (o->layer)
        o->layer->ops->close(o->layer, RC_CLOSED);
    o->layer = NULL;
}

/* It comes, or comes again, and says who it is. */
static void connect_other(struct bench *b, size_t i)
{
    struct other *o = &b->others[i];
    struct buf hello = {0};
    hang_up(o);
    *o = (struct other){.below = {.wake = below_wake, .finish = below_finish}};
    o->layer = peers_accept(&b->peers, SLICE_LIT("127.0.0.1:7"), NULL, false);
    o->layer->below = &o->below;
    peer_hello_encode(&(struct peer_hello){PEER_VERSION_OLDEST, PEER_VERSION_NEWEST, NODE_CLUSTER,
                                           FIRST + 1 + i % OTHERS, FIRST,
                                           SLICE_LIT("http://127.0.0.1:1"), i >= OTHERS,
                                           LEVEL_NEWEST, 0},
                      &hello);
    must(o->layer->ops->feed(o->layer, buf_slice(&hello)) == RC_OK);
    buf_fini(&hello);
    if (i >= OTHERS)
        return;
    member_connected(b->node.member, FIRST + 1 + i, false);
    member_connected(b->node.member, FIRST + 1 + i, true);
}

static void begin(struct bench *b)
{
    struct err err = {0};
    rng_seed(&b->rng, 1);
    b->disk = sim_disk_new(&b->rng);
    b->storage = map_storage_new();
    make_beginning(b);
    must(node_start(&b->node,
                    &(struct node_place){
                        .disk = b->disk, .storage = b->storage, .seed = 1, .links = &b->links},
                    &err) == RC_OK);
    b->peers = (struct peers){.opt = {.member = b->node.member,
                                      .cluster = NODE_CLUSTER,
                                      .self = FIRST,
                                      .urls = "http://a:1",
                                      .spool = "/spool",
                                      .arg = b,
                                      .images = &images,
                                      .adopt = adopt,
                                      .on_state = on_state,
                                      .on_removed = on_removed},
                              .env = &b->node.env};
    list_init(&b->peers.receivers);
    list_init(&b->peers.snapshot_sends);
    for (size_t i = 0; i < ARRAY_LEN(b->others); i++)
        connect_other(b, i);
}

/* ---- Life ---- */

static void turn(struct bench *b)
{
    struct buf out = {0};
    if (b->node.stopped)
        return;
    node_turn(&b->node);
    for (unsigned q = 0; q < QUEUE_COUNT; q++)
        worker_drain(b->node.env.workers, (enum worker_queue)q);
    for (size_t i = 0; i < ARRAY_LEN(b->others); i++) {
        buf_clear(&out);
        member_emit(b->node.member, FIRST + 1 + i % OTHERS, &out, 65536);
        if (b->others[i].over)
            connect_other(b, i);
        (void)b->others[i].layer->ops->emit(b->others[i].layer, &out, 65536);
    }
    buf_fini(&out);
}

static void pass_ms(struct bench *b, uint64_t ms)
{
    b->node.now_ns += ms * NS_PER_MS;
    if (!b->node.stopped)
        timers_run(&b->node.timers, b->node.now_ns);
    turn(b);
}

/* Another member votes for it, first on trial. */
static void lead(struct bench *b)
{
    pass_ms(b, 3 * CONSENSUS_ELECTION_MS);
    for (unsigned trial = 2; trial-- > 0;) {
        struct raft_message m = {.type = RAFT_REQUEST_VOTE_RESULT};
        struct buf vote = {0};
        m.request_vote_result =
            (struct raft_request_vote_result){.term = consensus_term(b->node.consensus) + trial,
                                              .vote_granted = true,
                                              .pre_vote = trial,
                                              .capacity = UINT16_MAX};
        message_encode(&m, &vote);
        feed(b, 0, buf_slice(&vote));
        buf_fini(&vote);
        turn(b);
    }
    must(consensus_is_leader(b->node.consensus));
}

static void end(struct bench *b)
{
    for (size_t i = 0; i < ARRAY_LEN(b->others); i++)
        hang_up(&b->others[i]);
    snapshot_recv_close(b->peers.snapshot_recv);
    snapshot_send_close_all(&b->peers);
    worker_drain(b->node.env.workers, QUEUE_POOL);
    for (size_t i = 0; i < b->peers.announced_n; i++)
        free(b->peers.announced[i].urls);
    node_stop(&b->node);
    storage_close(b->storage);
    sim_disk_free(b->disk);
    buf_fini(&b->command);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct bench b = {0};
    if (n == 0 || n > 4096)
        return 0;
    begin(&b);
    if (data[0] & 1)
        lead(&b);
    for (struct slice in = slice_of(data + 1, n - 1); in.n > 0 && !b.node.stopped;) {
        size_t want = in.p[0] & 0x7f;
        size_t from = in.p[0] >> 7;
        in = slice_skip(in, 1);
        if (want == 0) {
            pass_ms(&b, 300);
            continue;
        }
        struct slice message = slice_of(in.p, want < in.n ? want : in.n);
        in = slice_skip(in, message.n);
        feed(&b, message.n > 0 && message.p[0] > TRANSFER_ASK ? OTHERS + from : from, message);
        turn(&b);
    }
    end(&b);
    return 0;
}
