/* lab - two ends of a session, their owners, and the way between them, in simulated time.
 *
 * Each end stands on what behaves as a socket does (net/io/conn.h). A channel to port n joins the
 * two streams with that number, each of which knows every byte that the other will send. */
#ifndef MOAT_TESTS_SSH_LAB_H
#define MOAT_TESTS_SSH_LAB_H

#include "core/base/mem.h"
#include "core/base/must.h"
#include "ssh/proto/client.h"
#include "ssh/proto/inner.h"
#include "ssh/proto/request.h"
#include "ssh/proto/server.h"
#include "ssh/proto/sign.h"

#include <stdio.h>
#include <stdlib.h>

#define STREAMS      8u
#define NOISE        65521u /* a prime: no packet or window that is lost leaves a stream in step */
#define LAB_LOGIN_MS 10000u
#define LAB_TRIES    3u
#define TURNS_MAX    2000000u /* more is a livelock */

struct stream {
    struct layer layer;
    struct end *end;
    struct ssh_channel *channel; /* NULL: there is none, or no more */
    size_t to_send;
    size_t sent;
    size_t got;
    size_t fed_at; /* bytes that its session had got by its last feed */
    bool stays;    /* it does not end its half when all is sent */
    bool stalls;   /* it pauses when it is fed, … */
    bool echoes;   /* … or until it has sent all, … */
    bool dozes;    /* … or now and then */
    struct timer doze;
    bool ended;
    bool closed;
    enum rc why;
    enum ssh_refusal refusal;
    char text[SSH_TEXT_MAX];
};

struct flight {
    struct list link;
    uint64_t due_ns;
    struct buf bytes;
    size_t at;
};

struct identity {
    struct pki_key *key;
    struct buf blob;
};

struct end {
    struct layer_below below;
    struct lab *lab;
    struct end *other;
    struct ssh_session *session; /* NULL: freed */
    struct ssh_offer offer;
    const struct identity *keys[LAB_TRIES + 2]; /* NULL ends them */
    bool dirty, paused, finishing;
    bool deaf; /* it reads nothing */

    struct list flights; /* from here to the other end */
    size_t flying;
    size_t emitted;
    struct buf *tape; /* gets a copy; may be NULL */
    size_t flip_bit;  /* of what it sends; SIZE_MAX: none */
    size_t cut_at;    /* likewise, the byte */

    struct timer thought; /* the owner's answer */
    struct buf signature;
    bool greeting, yes;
    bool holds; /* the test answers for channels */
    unsigned logins, requests;
    struct address addr; /* of the last request */
    bool ready, closed;
    enum rc rc;
    char why[SSH_TEXT_MAX];
    char notice[SSH_TEXT_MAX];
    struct stream streams[STREAMS];
};

struct lab {
    struct clock clock;
    struct timers timers;
    struct rng rng;
    struct env env;
    uint64_t now_ns;
    uint64_t delay_ns; /* one way */
    uint64_t think_ns; /* until an owner answers; 0: within the call */
    size_t piece_max;  /* bytes of one feed */
    size_t flying_max;
    bool any_bytes; /* streams do not check what they get */
    const struct identity *welcome;
    struct end client, server;
};

static inline size_t least(size_t a, size_t b)
{
    return a < b ? a : b;
}

enum { HOST, USER, STRANGER, BY_ECDSA, BY_RSA, IDENTITIES };

static inline const struct identity *identity(unsigned who)
{
    static struct identity all[IDENTITIES];
    struct identity *id = &all[who];
    if (id->key)
        return id;
    enum rc rc = who == BY_RSA     ? pki_key_new(PKI_RSA, 2048, &id->key, NULL)
                 : who == BY_ECDSA ? pki_key_new(PKI_ECDSA, 256, &id->key, NULL)
                                   : pki_key_new(PKI_ED25519, 0, &id->key, NULL);
    must(rc == RC_OK);
    ssh_key_write(id->key, &id->blob);
    return id;
}

/* ---- Streams ---- */

/* At most n of a stream's bytes, from a position on. */
static inline struct slice noise(const struct stream *s, size_t at, size_t n)
{
    static uint8_t bytes[NOISE];
    static struct rng rng;
    if (!rng.s[0]) {
        rng_seed(&rng, 1);
        for (size_t i = 0; i < NOISE; i++)
            bytes[i] = (uint8_t)rng_u64(&rng);
    }
    at = (at + 1000 * (size_t)(s - s->end->streams)) % NOISE;
    return slice_of(bytes + at, least(n, NOISE - at));
}

static inline void stream_read_on(struct stream *s)
{
    s->stalls = false;
    s->layer.below->pause(s->layer.below, false);
}

static inline void stream_send(struct stream *s, size_t more)
{
    s->to_send += more;
    s->layer.below->wake(s->layer.below);
}

static inline void stream_awakes(struct timer *t)
{
    stream_read_on(CONTAINER_OF(t, struct stream, doze));
}

static inline enum rc stream_feed(struct layer *l, struct slice in)
{
    struct stream *s = (void *)l;
    struct lab *lab = s->end->lab;
    must(!s->ended && !s->closed);
    s->fed_at = s->end->session->facts.bytes_in;
    while (in.n > 0) {
        struct slice right = noise(s, s->got, in.n);
        must(lab->any_bytes || slice_has_prefix(in, right));
        s->got += right.n;
        in = slice_skip(in, right.n);
    }
    if (s->dozes && rng_below(&lab->rng, 4) == 0)
        env_after(&lab->env, &s->doze, rng_below(&lab->rng, 50 * NS_PER_MS));
    if (s->stalls || timer_active(&s->doze) || (s->echoes && s->sent < s->to_send))
        l->below->pause(l->below, true);
    return RC_OK;
}

/* Less than it is asked for, or more, as layers may. */
static inline enum rc stream_emit(struct layer *l, struct buf *out, size_t max)
{
    struct stream *s = (void *)l;
    must(!s->end->session->muted);
    size_t n = s->dozes ? rng_between(&s->end->lab->rng, 1, 2 * max) : max;
    struct slice bytes = noise(s, s->sent, least(n, s->to_send - s->sent));
    buf_append_slice(out, bytes);
    s->sent += bytes.n;
    if (s->sent == s->to_send && !s->stays)
        l->below->end(l->below);
    if (s->sent == s->to_send && s->echoes)
        stream_read_on(s);
    return RC_OK;
}

static inline bool stream_pending(const struct layer *l)
{
    const struct stream *s = (const void *)l;
    return s->sent < s->to_send;
}

static inline void stream_close(struct layer *l, enum rc why)
{
    struct stream *s = (void *)l;
    must(!s->closed);
    s->closed = true;
    s->why = why;
    s->channel = NULL;
    timer_stop(&s->end->lab->timers, &s->doze);
}

static inline void stream_ended(struct layer *l)
{
    ((struct stream *)(void *)l)->ended = true;
}

static inline struct layer *stream_opened(void *arg, struct ssh_channel *c)
{
    (void)c;
    return arg;
}

static inline void stream_refused(void *arg, enum ssh_refusal refusal, const char *text)
{
    struct stream *s = arg;
    s->refusal = refusal;
    snprintf(s->text, sizeof(s->text), "%s", text);
    stream_close(&s->layer, RC_PERMISSION);
}

static inline struct stream *lab_open(struct end *e, unsigned number, size_t there, size_t back)
{
    static const struct ssh_opener opener = {stream_opened, stream_refused};
    struct ssh_open open = {SSH_CHANNEL_DIRECT, {"localhost", (uint16_t)number}};
    struct stream *s = &e->streams[number];
    s->to_send = there;
    e->other->streams[number].to_send = back;
    s->channel = ssh_channel_open(e->session, &open, &opener, s);
    return s;
}

static inline struct stream *far(const struct stream *s)
{
    return &s->end->other->streams[s - s->end->streams];
}

static inline bool is_whole(const struct stream *s)
{
    return s->closed && s->why == RC_END && s->ended && s->got == far(s)->to_send;
}

/* ---- Owners ---- */

static inline void on_ready(void *arg)
{
    ((struct end *)arg)->ready = true;
}

static inline void on_closed(void *arg, enum rc rc, const char *why)
{
    struct end *e = arg;
    must(!e->closed && e->session->facts.channels == 0);
    e->closed = true;
    e->rc = rc;
    snprintf(e->why, sizeof(e->why), "%s", why);
    if (timer_active(&e->thought)) /* the last moment for an answer */
        e->thought.fire(&e->thought);
    timer_stop(&e->lab->timers, &e->thought);
}

static inline void on_channel(void *arg, struct ssh_channel *c, const struct ssh_open *open)
{
    struct end *e = arg;
    struct stream *s = &e->streams[open->addr.port % STREAMS];
    if (s->channel || s->closed) {
        ssh_channel_refuse(c, SSH_REFUSAL_PROHIBITED, "taken");
        return;
    }
    s->channel = c;
    if (!e->holds)
        ssh_channel_accept(c, &s->layer);
}

static inline void on_request(void *arg, const struct ssh_request *request)
{
    struct end *e = arg;
    e->requests++;
    e->addr = request->addr;
}

static inline void on_notice(void *arg, const char *line, bool show)
{
    (void)show;
    snprintf(((struct end *)arg)->notice, SSH_TEXT_MAX, "%s", line);
}

static inline void answer(struct timer *t)
{
    struct end *e = CONTAINER_OF(t, struct end, thought);
    bool greeting = e->greeting;
    e->greeting = false;
    if (e == &e->lab->client)
        ssh_client_trust(e->session);
    else if (greeting)
        ssh_server_continue(e->session, LAB_TRIES);
    else if (e->signature.n > 0)
        ssh_server_signed(e->session, buf_slice(&e->signature));
    else
        ssh_server_admit(e->session, e->yes);
    buf_fini(&e->signature);
}

static inline void think(struct end *e)
{
    if (e->lab->think_ns > 0)
        env_after(&e->lab->env, &e->thought, e->lab->think_ns);
    else
        answer(&e->thought);
}

static inline struct slice on_key(void *arg, size_t number)
{
    const struct identity *id = ((struct end *)arg)->keys[number];
    return id ? buf_slice(&id->blob) : (struct slice){0};
}

static inline void on_host_key(void *arg, struct slice blob)
{
    must(slice_eq(blob, on_key(((struct end *)arg)->other, 0)));
    think(arg);
}

static inline bool on_sign(void *arg, size_t number, const char *algorithm, struct slice data,
                           struct buf *out)
{
    return ssh_sign_by(((struct end *)arg)->keys[number]->key, algorithm, data, out);
}

static inline void on_prove(void *arg, size_t number, const char *algorithm, struct slice hash)
{
    must(on_sign(arg, number, algorithm, hash, &((struct end *)arg)->signature));
    think(arg);
}

static inline void on_user(void *arg, const char *name)
{
    (void)name;
    ((struct end *)arg)->greeting = true;
    think(arg);
}

static inline void on_login(void *arg, const struct ssh_login *login)
{
    struct end *e = arg;
    e->logins += login->proved;
    e->yes = slice_eq(login->blob, buf_slice(&e->lab->welcome->blob));
    think(e);
}

/* ---- The way ---- */

static inline void way_wake(struct layer_below *b)
{
    ((struct end *)(void *)b)->dirty = true;
}

static inline void way_pause(struct layer_below *b, bool paused)
{
    ((struct end *)(void *)b)->paused = paused;
}

static inline void way_finish(struct layer_below *b)
{
    struct end *e = (void *)b;
    e->finishing = e->dirty = true;
}

static inline void hang_up(struct end *e)
{
    if (e->session)
        e->session->layer.ops->close(&e->session->layer, RC_END);
    e->session = NULL;
}

static inline struct flight *first_flight(const struct end *from)
{
    return list_empty(&from->flights) ? NULL : (void *)from->flights.next;
}

static inline void drop_flight(struct end *from)
{
    struct flight *f = (void *)list_pop(&from->flights);
    must(f);
    from->flying -= f->bytes.n;
    buf_fini(&f->bytes);
    free(f);
}

static inline bool way_send(struct end *e)
{
    struct buf out = {0};
    if (!e->session || !e->dirty || (e->flying >= e->lab->flying_max && e->other->session))
        return false;
    struct layer *l = &e->session->layer;
    e->dirty = false;
    must(l->ops->emit(l, &out, 256u << 10) == RC_OK);
    if (e->flip_bit / 8 - e->emitted < out.n)
        out.p[e->flip_bit / 8 - e->emitted] ^= (uint8_t)(1u << e->flip_bit % 8);
    out.n = least(out.n, e->cut_at - e->emitted);
    if (e->tape)
        buf_append_slice(e->tape, buf_slice(&out));
    e->emitted += out.n;
    e->flying += out.n;
    e->dirty |= out.n > 0 && (e->finishing || l->ops->pending(l));
    if (e->emitted == e->cut_at || (out.n == 0 && e->finishing))
        hang_up(e);
    if (out.n == 0) {
        buf_fini(&out);
        return true;
    }
    struct flight *f = mem_alloc(sizeof(*f));
    *f = (struct flight){.due_ns = e->lab->now_ns + e->lab->delay_ns, .bytes = out};
    list_add_tail(&e->flights, &f->link);
    return true;
}

static inline bool way_receive(struct end *e)
{
    struct flight *f = first_flight(e->other);
    if (!e->session || e->deaf || e->paused || e->finishing)
        return false;
    if (!f && !e->other->session)
        way_finish(&e->below);
    if (!f || f->due_ns > e->lab->now_ns)
        return e->finishing;
    size_t n = least(rng_between(&e->lab->rng, 1, e->lab->piece_max), f->bytes.n - f->at);
    must(e->session->layer.ops->feed(&e->session->layer, slice_of(f->bytes.p + f->at, n)) == RC_OK);
    f->at += n;
    if (f->at == f->bytes.n)
        drop_flight(e->other);
    return true;
}

/* One turn of both loops, or a step of the clock. False: nothing happens until then. */
static inline bool lab_turn(struct lab *lab, uint64_t until_ns)
{
    struct end *const ends[] = {&lab->client, &lab->server};
    uint64_t next_ns = TIMERS_NEVER;
    unsigned done = 0;
    timers_run(&lab->timers, lab->now_ns);
    for (size_t i = 0; i < 2; i++) {
        done += way_receive(ends[i]);
        done += way_receive(ends[i]);
        done += way_send(ends[i]);
        const struct flight *f = first_flight(ends[i]);
        if (f && f->due_ns > lab->now_ns && f->due_ns < next_ns)
            next_ns = f->due_ns;
    }
    if (timers_next(&lab->timers) < next_ns)
        next_ns = timers_next(&lab->timers);
    if (done > 0 || next_ns <= lab->now_ns)
        return true;
    lab->now_ns = next_ns < until_ns ? next_ns : until_ns;
    return next_ns <= until_ns;
}

static inline void lab_run(struct lab *lab, uint64_t ms)
{
    uint64_t until_ns = lab->now_ns + ms * NS_PER_MS;
    for (unsigned turns = 0; lab_turn(lab, until_ns);)
        must(++turns < TURNS_MAX);
}

/* Within the first ten minutes. */
#define LAB_UNTIL(lab, cond)                                                                       \
    for (unsigned turns = 0; !(cond); turns++)                                                     \
    must(turns < TURNS_MAX && lab_turn(lab, 600ull * NS_PER_S))

/* ---- Life ---- */

static inline uint64_t lab_now(struct clock *c)
{
    return ((struct lab *)(void *)c)->now_ns;
}

static inline void end_init(struct lab *lab, struct end *e, struct end *other, unsigned who)
{
    static const struct layer_ops ops = {stream_feed, stream_emit, stream_pending, stream_close,
                                         stream_ended};
    *e = (struct end){{way_wake, way_pause, way_finish}, lab, other, .keys = {identity(who)}};
    e->flip_bit = e->cut_at = SIZE_MAX;
    e->thought.fire = answer;
    list_init(&e->flights);
    for (size_t i = 0; i < STREAMS; i++)
        e->streams[i] = (struct stream){{&ops}, e, .doze.fire = stream_awakes};
}

/* Change what is to be otherwise, then start it. */
static inline void lab_init(struct lab *lab, uint64_t seed)
{
    *lab = (struct lab){.clock = {lab_now, lab_now},
                        .env = {&lab->clock, &lab->timers, &lab->rng},
                        .delay_ns = NS_PER_MS,
                        .piece_max = 64u << 10,
                        .flying_max = 32u << 20,
                        .welcome = identity(USER)};
    rng_seed(&lab->rng, seed);
    end_init(lab, &lab->client, &lab->server, USER);
    end_init(lab, &lab->server, &lab->client, HOST);
}

static inline void end_start(struct end *e, bool bare)
{
    static const struct ssh_session_ops ops = {on_ready, on_closed, on_channel, on_request,
                                               on_notice};
    static const struct ssh_client_ops client = {on_host_key, on_key, on_sign};
    static const struct ssh_server_ops server = {on_key, on_prove, on_login, on_user};
    struct ssh_session_options opt = {&e->lab->env, &ops, e, e->offer, LAB_LOGIN_MS, STREAMS};
    e->session = bare                   ? ssh_session_bare(&opt)
                 : e == &e->lab->client ? ssh_client_new(&opt, &client, "tun")
                                        : ssh_server_new(&opt, &server, LAB_TRIES);
    e->session->layer.below = &e->below;
    e->dirty = true;
}

static inline void lab_start(struct lab *lab, bool bare)
{
    end_start(&lab->client, bare);
    end_start(&lab->server, bare);
}

static inline bool lab_login(struct lab *lab)
{
    lab_start(lab, false);
    LAB_UNTIL(lab, lab->client.ready || lab->client.closed);
    return !lab->client.closed;
}

static inline void lab_fini(struct lab *lab)
{
    struct end *const ends[] = {&lab->client, &lab->server};
    for (size_t i = 0; i < 2; i++) {
        hang_up(ends[i]);
        while (first_flight(ends[i]))
            drop_flight(ends[i]);
        for (size_t j = 0; j < STREAMS; j++)
            must(!ends[i]->streams[j].channel);
    }
    must(lab->timers.n == 0);
    timers_fini(&lab->timers);
}

/* An end turns hostile: it sends this next, under its keys, whatever its phase. */
#define FORGE(e, ...)                                                                              \
    do {                                                                                           \
        size_t begun = ssh_packet_begin(&(e)->session->sealed);                                    \
        ssh_pack(&(e)->session->sealed, __VA_ARGS__);                                              \
        ssh_packet_seal(&(e)->session->out, &(e)->session->sealed, begun);                         \
        (e)->dirty = true;                                                                         \
    } while (0)

#endif
