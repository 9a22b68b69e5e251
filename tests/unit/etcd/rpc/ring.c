/* Connections and services may live in two threads: whatever crosses goes through two rings, and
 * nothing else is shared. Run by ThreadSanitizer, this shows that neither reads the other's memory.
 */
#include "caller.h"

#include "core/base/mem.h"
#include "etcd/rpc/rpc.h"
#include "etcd/rpc/transport.h"

#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define RING_SLOTS 64u
#define CALLS_MAX  1024u

enum kind { OPEN, MESSAGE, END, TAKEN, CLOSE, SHARED, BEGIN, PART, CONSUMED, STOP };

/* What goes through a ring: all of it belongs to whoever takes it out. */
struct item {
    enum kind kind;
    size_t call; /* its number */
    const struct rpc_method *method;
    struct buf bytes;
    struct buf token;
    struct blob *blob;
    uint64_t n;
    enum grpc_code code;
    bool last;
};

/* One thread puts in, one takes out. */
struct ring {
    struct item *slots[RING_SLOTS];
    _Atomic size_t in;
    _Atomic size_t out;
};

static bool ring_put(struct ring *r, struct item *item)
{
    size_t in = atomic_load(&r->in);
    if (in - atomic_load(&r->out) == RING_SLOTS)
        return false;
    r->slots[in % RING_SLOTS] = item;
    atomic_store(&r->in, in + 1);
    return true;
}

static struct item *write_buffer_publish(struct ring *r)
{
    size_t out = atomic_load(&r->out);
    if (out == atomic_load(&r->in))
        return NULL;
    struct item *item = r->slots[out % RING_SLOTS];
    atomic_store(&r->out, out + 1);
    return item;
}

/* One of the two threads: what is only its own, and the ring that it fills. */
struct side {
    struct ring *to;
    struct list full; /* items that had no room in the ring yet */
    struct env env;
    struct clock clock;
    uint64_t now_ns;
    struct timers timers;
    struct log log;
    struct http_budget *budget; /* the one thing that both count in */
    struct rpc_server *server;
    struct entry {
        struct side *side;
        size_t call;
        const struct rpc_transport_ops *ops; /* of connections; NULL: it is closed */
        void *transport;
        void *inner; /* of services: the call; NULL: it is closed */
    } entries[CALLS_MAX];
    size_t calls;
};

struct waiting {
    struct list link;
    struct item *item;
};

static struct ring inward;
static struct ring outward;
static struct http_budget budget = {.max = 1u << 30};

static bool push_waiting(struct side *s)
{
    while (!list_empty(&s->full)) {
        struct waiting *w = CONTAINER_OF(s->full.next, struct waiting, link);
        if (!ring_put(s->to, w->item))
            return false;
        list_remove(&w->link);
        free(w);
    }
    return true;
}

static void put(struct side *s, const struct item *like)
{
    struct item *item = mem_alloc(sizeof(*item));
    *item = *like;
    if (push_waiting(s) && ring_put(s->to, item))
        return;
    struct waiting *w = mem_zalloc(sizeof(*w));
    w->item = item;
    list_add_tail(&s->full, &w->link);
}

static void free_item(struct item *i)
{
    buf_fini(&i->bytes);
    buf_fini(&i->token);
    blob_release(i->blob);
    free(i);
}

static uint64_t clock_now(struct clock *c)
{
    return CONTAINER_OF(c, struct side, clock)->now_ns;
}

static void no_event(struct log *log, enum log_level level, const char *event,
                     const struct log_pair *pairs)
{
    (void)log;
    (void)level;
    (void)event;
    (void)pairs;
}

static void side_init(struct side *s, struct ring *to)
{
    *s = (struct side){.to = to, .budget = &budget};
    list_init(&s->full);
    s->clock = (struct clock){.mono_ns = clock_now, .wall_ns = clock_now};
    s->log = (struct log){LOG_DEBUG, no_event};
    s->env = (struct env){.clock = &s->clock, .timers = &s->timers, .log = &s->log};
}

/* ---- In: connections speak ---- */

static void *in_open(void *arg, const struct rpc_opening *o)
{
    struct side *s = arg;
    struct entry *entry = &s->entries[s->calls];
    struct item item = {.kind = OPEN, .call = s->calls++, .method = o->method};
    assert_true(s->calls < CALLS_MAX);
    *entry = (struct entry){.side = s, .call = item.call, .ops = o->ops, .transport = o->transport};
    buf_append_slice(&item.token, o->token);
    put(s, &item);
    return entry;
}

static void in_message(void *call, struct buf *message)
{
    struct entry *entry = call;
    put(entry->side, &(struct item){.kind = MESSAGE, .call = entry->call, .bytes = *message});
    *message = (struct buf){0};
}

static void in_end(void *call)
{
    struct entry *entry = call;
    put(entry->side, &(struct item){.kind = END, .call = entry->call});
}

static void in_taken(void *call, size_t n)
{
    struct entry *entry = call;
    put(entry->side, &(struct item){.kind = TAKEN, .call = entry->call, .n = n});
}

static void in_close(void *call, enum grpc_code code)
{
    struct entry *entry = call;
    entry->ops = NULL;
    put(entry->side, &(struct item){.kind = CLOSE, .call = entry->call, .code = code});
}

static const struct rpc_dispatch_ops ring_ops = {in_open, in_message, in_end, in_taken, in_close};

/* ---- Out: services answer ---- */

static void out_message(void *transport, struct buf *body, bool last)
{
    struct entry *entry = transport;
    put(entry->side,
        &(struct item){.kind = MESSAGE, .call = entry->call, .bytes = *body, .last = last});
    *body = (struct buf){0};
}

static void out_shared(void *transport, struct slice head, struct blob *tail)
{
    struct entry *entry = transport;
    struct item item = {.kind = SHARED, .call = entry->call, .blob = blob_share(tail)};
    buf_append_slice(&item.bytes, head);
    put(entry->side, &item);
}

static void out_begin(void *transport, uint64_t len)
{
    struct entry *entry = transport;
    put(entry->side, &(struct item){.kind = BEGIN, .call = entry->call, .n = len});
}

static void out_part(void *transport, struct buf *part, bool last)
{
    struct entry *entry = transport;
    put(entry->side,
        &(struct item){.kind = PART, .call = entry->call, .bytes = *part, .last = last});
    *part = (struct buf){0};
}

static void out_end(void *transport, enum grpc_code code, const char *text, const char *explain)
{
    struct entry *entry = transport;
    struct item item = {.kind = END, .call = entry->call, .code = code};
    (void)explain;
    buf_append(&item.bytes, text, strlen(text) + 1);
    put(entry->side, &item);
}

static void out_consumed(void *transport, size_t n)
{
    struct entry *entry = transport;
    put(entry->side, &(struct item){.kind = CONSUMED, .call = entry->call, .n = n});
}

static const struct rpc_transport_ops answer_ops = {.message = out_message,
                                                    .shared = out_shared,
                                                    .begin = out_begin,
                                                    .part = out_part,
                                                    .end = out_end,
                                                    .consumed = out_consumed};

static void hear_answer(struct side *s, struct item *i)
{
    const struct entry *entry = &s->entries[i->call];
    if (!entry->ops)
        return; /* closed meanwhile */
    if (i->kind == MESSAGE)
        entry->ops->message(entry->transport, &i->bytes, i->last);
    else if (i->kind == SHARED)
        entry->ops->shared(entry->transport, buf_slice(&i->bytes), i->blob);
    else if (i->kind == BEGIN)
        entry->ops->begin(entry->transport, i->n);
    else if (i->kind == PART)
        entry->ops->part(entry->transport, &i->bytes, i->last);
    else if (i->kind == CONSUMED)
        entry->ops->consumed(entry->transport, i->n);
    else
        entry->ops->end(entry->transport, i->code, (const char *)i->bytes.p, NULL);
}

/* ---- The services, in a thread of their own ---- */

static void serve_echo(void *arg, struct rpc_call *call, struct slice message)
{
    struct buf body = {0};
    (void)arg;
    rpc_body_begin(&body);
    buf_append_slice(&body, message);
    rpc_reply(call, &body);
}

struct letters {
    struct rpc_source source;
    size_t left;
};

static enum rc pull(struct rpc_source *source, struct buf *out, size_t max)
{
    struct letters *l = CONTAINER_OF(source, struct letters, source);
    size_t n = l->left < max ? l->left : max;
    memset(buf_extend(out, n), 'a', n);
    l->left -= n;
    return l->left > 0 ? RC_OK : RC_END;
}

static void release(struct rpc_source *source)
{
    free(CONTAINER_OF(source, struct letters, source));
}

static void serve_letters(void *arg, struct rpc_call *call, struct slice message)
{
    static const struct rpc_source_ops ops = {.pull = pull, .release = release};
    struct letters *l = mem_zalloc(sizeof(*l));
    (void)arg;
    (void)message;
    *l = (struct letters){{&ops, NULL}, 1000000};
    rpc_reply_source(call, &l->source, l->left);
}

static void chat_message(void *arg, struct rpc_call *call, struct slice message)
{
    struct buf tail = {0};
    (void)arg;
    buf_append_slice(&tail, message);
    memset(buf_extend(&tail, 5000), 't', 5000);
    struct blob *b = blob_new(&tail);
    rpc_send_shared(call, SLICE_LIT("you said "), b);
    rpc_send_shared(call, SLICE_LIT("again: "), b);
    blob_release(b);
}

static void chat_half_close(void *arg, struct rpc_call *call)
{
    (void)arg;
    rpc_end(call);
}

static void chat_closed(void *arg, struct rpc_call *call)
{
    (void)arg;
    (void)call;
}

static const struct rpc_stream_ops chat = {
    .message = chat_message, .half_close = chat_half_close, .closed = chat_closed};

static const struct rpc_method methods[] = {
    {&(const struct wire_method){.path = "/t.T/Chat"}, NULL, &chat},
    {&(const struct wire_method){.path = "/t.T/Echo"}, serve_echo, NULL},
    {&(const struct wire_method){.path = "/t.T/Letters"}, serve_letters, NULL},
};

static void hear_request(struct side *s, struct item *i)
{
    struct entry *entry = &s->entries[i->call];
    if (i->kind == OPEN) {
        *entry = (struct entry){.side = s, .call = i->call};
        entry->inner =
            rpc_calls.open(s->server, &(struct rpc_opening){.method = i->method,
                                                            .ops = &answer_ops,
                                                            .transport = entry,
                                                            .token = buf_slice(&i->token),
                                                            .origin = 1});
    } else if (i->kind == MESSAGE) {
        rpc_calls.message(entry->inner, &i->bytes);
    } else if (i->kind == END) {
        rpc_calls.end(entry->inner);
    } else if (i->kind == TAKEN) {
        rpc_calls.taken(entry->inner, i->n);
    } else {
        rpc_calls.close(entry->inner, i->code);
    }
}

static void *services(void *arg)
{
    struct side *s = arg;
    bool over = false;
    s->server = rpc_server_new(&(struct rpc_options){.env = &s->env,
                                                     .methods = methods,
                                                     .method_count = ARRAY_LEN(methods),
                                                     .budget = s->budget});
    while (!over) {
        struct item *i = write_buffer_publish(&inward);
        push_waiting(s);
        if (!i) {
            sched_yield();
            continue;
        }
        over = i->kind == STOP;
        if (!over)
            hear_request(s, i);
        free_item(i);
    }
    assert_int_equal(rpc_server_calls(s->server), 0);
    rpc_server_free(s->server);
    return NULL;
}

/* ---- The connections, in the main thread ---- */

static struct side connections;
static struct side service;
static struct caller client;
static pthread_t thread;

static void turn(void)
{
    struct side *s = &connections;
    push_waiting(s);
    for (struct item *i; (i = write_buffer_publish(&outward));) {
        hear_answer(s, i);
        free_item(i);
    }
    s->now_ns += NS_PER_MS;
    timers_run(&s->timers, s->now_ns);
    caller_pump(&client);
    sched_yield();
}

static void wait_for(const struct caller_reply *r)
{
    while (!r->ended)
        turn();
}

static int begin(void **state)
{
    (void)state;
    side_init(&connections, &inward);
    side_init(&service, &outward);
    connections.server = rpc_server_new(&(struct rpc_options){.env = &connections.env,
                                                              .methods = methods,
                                                              .method_count = ARRAY_LEN(methods),
                                                              .budget = &budget,
                                                              .dispatch = &ring_ops,
                                                              .dispatch_arg = &connections});
    caller_open(&client, &connections.env,
                rpc_server_handler(connections.server, RPC_PROTOCOLS_ALL), &budget, 0);
    return pthread_create(&thread, NULL, services, &service);
}

static int end(void **state)
{
    (void)state;
    caller_close(&client);
    put(&connections, &(struct item){.kind = STOP});
    while (!push_waiting(&connections))
        sched_yield();
    pthread_join(thread, NULL);
    while (!list_empty(&service.full) || atomic_load(&outward.in) != atomic_load(&outward.out)) {
        push_waiting(&service);
        for (struct item *i; (i = write_buffer_publish(&outward));)
            free_item(i);
    }
    rpc_server_free(connections.server);
    timers_fini(&connections.timers);
    timers_fini(&service.timers);
    assert_true(budget.used == 0);
    return 0;
}

static void requests_are_answered_across_threads(void **state)
{
    (void)state;
    struct caller_reply *r[200];
    for (size_t i = 0; i < ARRAY_LEN(r); i++) {
        char text[32];
        snprintf(text, sizeof(text), "message %zu", i);
        r[i] = caller_call(&client, "/t.T/Echo", slice_str(text));
    }
    for (size_t i = 0; i < ARRAY_LEN(r); i++) {
        char text[32];
        snprintf(text, sizeof(text), "message %zu", i);
        wait_for(r[i]);
        assert_true(slice_eq(caller_message(r[i]), slice_str(text)));
    }
}

static void large_answers_come_in_parts(void **state)
{
    (void)state;
    struct caller_reply *a = caller_call(&client, "/t.T/Letters", SLICE_LIT(""));
    struct caller_reply *gone = caller_call(&client, "/t.T/Letters", SLICE_LIT(""));
    struct caller_reply *b = caller_call(&client, "/t.T/Letters", SLICE_LIT(""));
    turn();
    caller_cancel(&client, gone);
    wait_for(a);
    wait_for(b);
    assert_int_equal(caller_message(a).n, 1000000);
    assert_int_equal(caller_message(b).n, 1000000);
}

static void messages_go_both_ways(void **state)
{
    (void)state;
    size_t at = 0;
    struct caller_reply *r =
        caller_send(&client, &(struct caller_request){.path = "/t.T/Chat", .open = true});
    for (unsigned i = 0; i < 300; i++)
        caller_say(&client, r, "hello");
    caller_more(&client, r, (struct slice){0}, true);
    wait_for(r);
    for (unsigned i = 0; i < 300; i++) {
        assert_true(slice_has_prefix(caller_next(r, &at), SLICE_LIT("you said hellottt")));
        assert_true(slice_has_prefix(caller_next(r, &at), SLICE_LIT("again: hellottt")));
    }
    assert_int_equal(r->grpc_status, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(requests_are_answered_across_threads),
        cmocka_unit_test(large_answers_come_in_parts),
        cmocka_unit_test(messages_go_both_ways),
    };
    return cmocka_run_group_tests(tests, begin, end);
}
