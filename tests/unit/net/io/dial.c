/* A dial finds whoever answers first, says why nobody does, and can be given up at any moment. */
#include "net/io/dial.h"

#include "net/io/conn_private.h"

#include <arpa/inet.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "rig.h"

/* What came of a dial. */
struct outcome {
    struct rig *rig;
    struct stack *stack; /* connected */
    size_t told;
    enum rc rc;
    char why[128];
};

static struct layer *on_connect(void *arg, struct io_conn *c, struct slice peer)
{
    struct outcome *o = arg;
    struct layer *layer = rig_accept(o->rig, c, peer);
    o->stack = o->rig->last;
    o->stack->sink = true;
    o->told++;
    return layer;
}

static void on_fail(void *arg, enum rc rc, const char *why)
{
    struct outcome *o = arg;
    o->told++;
    o->rc = rc;
    snprintf(o->why, sizeof(o->why), "%s", why);
}

static struct io_dial_options options(struct outcome *o, const char *host, const char *port)
{
    return (struct io_dial_options){
        .host = host, .port = port, .arg = o, .on_connect = on_connect, .on_fail = on_fail};
}

static bool told(void *arg)
{
    return ((struct outcome *)arg)->told > 0;
}

static void dial(struct outcome *o, const struct io_dial_options *opt)
{
    (void)io_dial(o->rig->loop, opt);
    assert_int_equal(o->told, 0); /* never from within */
    rig_until(o->rig, told, o);
    assert_int_equal(o->told, 1);
}

static const char *port_of(const struct rig *r, char out[8])
{
    snprintf(out, 8, "%u", r->address.port);
    return out;
}

static bool heard_five(void *arg)
{
    return ((struct stack *)arg)->fed == 5;
}

/* The listener's end echoes. */
static void check_echo(struct outcome *o)
{
    assert_non_null(o->stack);
    buf_append_str(&o->stack->out, "hello");
    o->stack->layer.below->wake(o->stack->layer.below);
    rig_until(o->rig, heard_five, o->stack);
}

static void an_address_a_name_and_a_path_are_reached(void **state)
{
    struct rig *r = *state;
    char port[8];
    static const char *const hosts[] = {"127.0.0.1", "localhost", ""};
    rig_listen(r, IO_ADDRESS_TCP, IO_LIMITS_DEFAULT);
    for (size_t i = 0; i < ARRAY_LEN(hosts); i++) {
        struct outcome o = {.rig = r};
        const struct io_dial_options opt = options(&o, hosts[i], port_of(r, port));
        dial(&o, &opt);
        check_echo(&o);
    }
    io_listener_close(r->listener);
    rig_listen(r, IO_ADDRESS_UNIX, IO_LIMITS_DEFAULT);
    struct outcome o = {.rig = r};
    struct io_dial_options opt = options(&o, NULL, NULL);
    opt.path = r->address.path;
    dial(&o, &opt);
    check_echo(&o);
}

static void refused(struct rig *r, const struct io_dial_options *like, const char *why)
{
    struct outcome o = {.rig = r};
    struct io_dial_options opt = *like;
    opt.arg = &o;
    dial(&o, &opt);
    assert_string_equal(o.why, why);
    assert_int_not_equal(o.rc, RC_OK);
}

static void who_is_not_there_is_told_in_the_systems_words(void **state)
{
    struct rig *r = *state;
    char port[8];
    char path[300];
    memset(path, 'x', sizeof(path) - 1);
    path[sizeof(path) - 1] = '\0';
    rig_listen(r, IO_ADDRESS_TCP, IO_LIMITS_DEFAULT);
    port_of(r, port);
    io_listener_close(r->listener);
    r->listener = NULL;
    struct io_dial_options opt = options(NULL, "127.0.0.1", port);
    refused(r, &opt, "Connection refused");
    char beyond[8];
    snprintf(beyond, sizeof(beyond), "%lu", strtoul(port, NULL, 10) % 65536 + 65536);
    opt.port = beyond;
    refused(r, &opt, "Invalid port");
    opt.port = port;
    opt.host = "127.0.0.1 ";
    refused(r, &opt, "Name or service not known");
    opt.path = "/proc/nonexistent/socket";
    refused(r, &opt, "No such file or directory");
    opt.path = path;
    refused(r, &opt, "File name too long");
}

/* ---- resolvers of our own: ports tell the addresses apart ---- */

struct answer {
    const char *host;
    uint16_t port;
};
static struct answer answers[4]; /* of the test that runs */

static int resolve(const char *host, const char *port, const struct addrinfo *hints,
                   struct addrinfo **out)
{
    (void)host;
    (void)port;
    struct addrinfo **at = out;
    for (size_t i = 0; i < ARRAY_LEN(answers) && answers[i].host; i++) {
        struct addrinfo numeric = *hints;
        char number[8];
        numeric.ai_flags = AI_NUMERICHOST;
        snprintf(number, sizeof(number), "%u", answers[i].port);
        int error = getaddrinfo(answers[i].host, number, &numeric, at);
        if (error)
            return error;
        at = &(*at)->ai_next;
    }
    return 0;
}

/* On the loopback address; returns the port. */
static uint16_t bind_somewhere(int fd)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t n = sizeof(at);
    assert_int_equal(bind(fd, (const struct sockaddr *)&at, n), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &n), 0);
    return ntohs(at.sin_port);
}

/* A socket whose queue is full: who connects gets no answer. */
static uint16_t be_silent(int fds[2])
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    fds[0] = socket(AF_INET, SOCK_STREAM, 0);
    fds[1] = socket(AF_INET, SOCK_STREAM, 0);
    uint16_t port = bind_somewhere(fds[0]);
    at.sin_port = htons(port);
    assert_int_equal(listen(fds[0], 0), 0);
    assert_int_equal(connect(fds[1], (const struct sockaddr *)&at, sizeof(at)), 0);
    return port;
}

static void a_silent_address_holds_up_nobody(void **state)
{
    struct rig *r = *state;
    int fds[2];
    uint16_t silent = be_silent(fds);
    rig_listen(r, IO_ADDRESS_TCP, IO_LIMITS_DEFAULT);
    answers[0] = (struct answer){"127.0.0.1", silent};
    answers[1] = (struct answer){"127.0.0.1", r->address.port};
    answers[2] = (struct answer){0};
    struct outcome o = {.rig = r};
    struct io_dial_options opt = options(&o, "two.example", "1");
    opt.resolve = resolve;
    dial(&o, &opt);
    check_echo(&o);
    answers[1].host = NULL; /* the silent one alone */
    o = (struct outcome){.rig = r};
    opt.timeout_ms = 20;
    dial(&o, &opt);
    assert_int_equal(o.rc, RC_TIMEOUT);
    close(fds[0]);
    close(fds[1]);
}

/* RFC 8305 4: behind an IPv4 address that fails comes the first IPv6 one. */
static void the_families_take_turns(void **state)
{
    struct rig *r = *state;
    struct io_listener *v6 = NULL;
    struct err err = {0};
    const struct io_listener_options on = {
        .address = {.host = "::1"}, .limits = IO_LIMITS_DEFAULT, .arg = r, .on_accept = rig_accept};
    if (rig_open(r, &on, &v6, &err) != RC_OK)
        skip(); /* this machine has no IPv6 */
    rig_listen(r, IO_ADDRESS_TCP, IO_LIMITS_DEFAULT);
    int deaf = socket(AF_INET, SOCK_STREAM, 0);
    answers[0] = (struct answer){"127.0.0.1", bind_somewhere(deaf)}; /* and does not listen */
    answers[1] = (struct answer){"127.0.0.1", r->address.port};
    answers[2] = (struct answer){"::1", io_listener_port(v6)};
    answers[3] = (struct answer){0};
    struct outcome o = {.rig = r};
    struct io_dial_options opt = options(&o, "three.example", "1");
    opt.resolve = resolve;
    dial(&o, &opt);
    char expected[64];
    snprintf(expected, sizeof(expected), "[::1]:%u", io_listener_port(v6));
    assert_true(slice_eq(io_conn_peer(o.stack->conn), slice_str(expected)));
    io_listener_close(v6);
    close(deaf);
}

static bool is_closed(void *arg)
{
    return ((const struct rig *)arg)->closed > 0;
}

/* As a machine that is cut off: the kernel here keeps what it can, and then nothing goes on. */
static void who_takes_nothing_is_left(void **state)
{
    struct rig *r = *state;
    char port[8];
    int deaf = socket(AF_INET, SOCK_STREAM, 0);
    snprintf(port, sizeof(port), "%u", bind_somewhere(deaf));
    assert_int_equal(listen(deaf, 1), 0);
    struct outcome o = {.rig = r};
    struct io_dial_options opt = options(&o, "127.0.0.1", port);
    opt.stall_ms = 50;
    dial(&o, &opt);
    rig_turns(r, 1);
    assert_int_equal(o.stack->conn->stall_ns, 50 * NS_PER_MS);
    o.stack->endless = UINT64_MAX;
    o.stack->layer.below->wake(o.stack->layer.below);
    rig_until(r, is_closed, r);
    assert_int_equal(r->closed_why, RC_TIMEOUT);
    close(deaf);
}

static sem_t asked;
static sem_t go_on;

static int resolve_late(const char *host, const char *port, const struct addrinfo *hints,
                        struct addrinfo **out)
{
    (void)host;
    (void)port;
    (void)hints;
    (void)out;
    sem_post(&asked);
    while (sem_wait(&go_on) != 0)
        ;
    return EAI_AGAIN;
}

/* A name server that does not answer keeps neither a caller nor the loop's end waiting. */
static void what_is_given_up_is_waited_for_by_nobody(void **state)
{
    struct rig *r = *state;
    sem_init(&asked, 0, 0);
    sem_init(&go_on, 0, 0);
    struct outcome given_up = {.rig = r};
    struct io_dial_options opt = options(&given_up, "silent.example", "1");
    opt.resolve = resolve_late;
    struct io_dial *d = io_dial(r->loop, &opt);
    struct outcome left = {.rig = r};
    opt.arg = &left;
    (void)io_dial(r->loop, &opt);
    for (int i = 0; i < 2; i++)
        while (sem_wait(&asked) != 0)
            ;
    io_dial_cancel(d);
    io_loop_close_conns(r->loop);
    assert_int_equal(given_up.told, 0);
    assert_int_equal(left.told, 1);
    assert_int_equal(left.rc, RC_CLOSED);
    assert_int_equal(rig_teardown(state), 0);
    sem_post(&go_on);
    sem_post(&go_on);
    assert_int_equal(rig_setup(state), 0);
}

/* Who has lost its connection dials at once. */
struct insistent {
    struct layer layer;
    struct io_dial_options again;
};

static enum rc take(struct layer *l, struct slice in)
{
    (void)l;
    (void)in;
    return RC_OK;
}

static enum rc say_nothing(struct layer *l, struct buf *out, size_t max)
{
    (void)l;
    (void)out;
    (void)max;
    return RC_OK;
}

static bool has_nothing(const struct layer *l)
{
    (void)l;
    return false;
}

static void insist(struct layer *l, enum rc why)
{
    const struct insistent *i = CONTAINER_OF(l, struct insistent, layer);
    const struct outcome *o = i->again.arg;
    (void)why;
    (void)io_dial(o->rig->loop, &i->again);
}

static struct layer *give_insistent(void *arg, struct io_conn *c, struct slice peer)
{
    struct insistent *i = arg;
    (void)c;
    (void)peer;
    return &i->layer;
}

static bool is_connected(void *arg)
{
    return ((const struct insistent *)arg)->layer.below;
}

static void a_loops_end_leaves_nobody_behind(void **state)
{
    static const struct layer_ops ops = {take, say_nothing, has_nothing, insist};
    struct rig *r = *state;
    struct outcome o = {.rig = r};
    char port[8];
    rig_listen(r, IO_ADDRESS_TCP, IO_LIMITS_DEFAULT);
    struct insistent i = {{&ops, NULL}, options(&o, "127.0.0.1", port_of(r, port))};
    struct io_dial_options first = i.again;
    first.on_connect = give_insistent;
    first.arg = &i;
    (void)io_dial(r->loop, &first);
    rig_until(r, is_connected, &i);
    io_loop_close_conns(r->loop);
    assert_int_equal(o.told, 1);
    assert_int_equal(o.rc, RC_CLOSED);
}

static bool is_not_v4(void *arg, const struct io_sockaddr *at)
{
    (void)arg;
    return at->any.sa_family != AF_INET;
}

static void only_the_addresses_that_are_wanted_are_used(void **state)
{
    struct rig *r = *state;
    struct outcome o = {.rig = r};
    char port[8];
    char host[IO_PEER_TEXT_MAX];
    rig_listen(r, IO_ADDRESS_TCP, IO_LIMITS_DEFAULT);
    struct io_dial_options opt = options(&o, "::ffff:127.0.0.1", port_of(r, port));
    opt.allows = is_not_v4;
    refused(r, &opt, "Permission denied");
    opt.allows = NULL;
    opt.family = AF_INET6;
    refused(r, &opt, "Address family not supported by protocol");
    assert_int_equal(r->accepted, 0);
    opt = options(&o, "LOCALHOST.", port);
    opt.pin_localhost = true;
    opt.from = "127.0.0.9";
    dial(&o, &opt);
    check_echo(&o);
    const struct io_sockaddr local = io_conn_local(o.stack->conn);
    const struct io_sockaddr remote = io_conn_remote(o.stack->conn);
    io_sockaddr_host(&local, host);
    assert_string_equal(host, "127.0.0.9");
    assert_int_equal(io_sockaddr_port(&remote), r->address.port);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_address_a_name_and_a_path_are_reached, rig_setup,
                                        rig_teardown),
        cmocka_unit_test_setup_teardown(who_is_not_there_is_told_in_the_systems_words, rig_setup,
                                        rig_teardown),
        cmocka_unit_test_setup_teardown(a_silent_address_holds_up_nobody, rig_setup, rig_teardown),
        cmocka_unit_test_setup_teardown(the_families_take_turns, rig_setup, rig_teardown),
        cmocka_unit_test_setup_teardown(who_takes_nothing_is_left, rig_setup, rig_teardown),
        cmocka_unit_test_setup_teardown(what_is_given_up_is_waited_for_by_nobody, rig_setup,
                                        rig_teardown),
        cmocka_unit_test_setup_teardown(a_loops_end_leaves_nobody_behind, rig_setup, rig_teardown),
        cmocka_unit_test_setup_teardown(only_the_addresses_that_are_wanted_are_used, rig_setup,
                                        rig_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
