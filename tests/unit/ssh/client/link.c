/* Each step on the way to a host has its time limit, and none blocks the loop. The loop is a real
 * one whose clock the test moves. */
#include "ssh/client/link.h"

#include "../proto/lab.h"
#include "net/io/listener.h"
#include "ssh/proto/private.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <unistd.h>

#include <cmocka.h>

#define PATIENCE_S 60 /* of real time, after which a test that hangs is killed */

struct site {
    struct lab lab; /* its server is the host; its clock is the loop's */
    struct io_loop *loop;
    struct io_listener *listener;
    struct keyring *keyring;
    struct arena arena;
    char dir[32];
    struct link *link;
    bool ready, closed;
    enum rc rc;
    char why[SSH_TEXT_MAX];
};

static void write_file(const char *name, struct slice text)
{
    int fd = open(name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    assert_int_equal(write(fd, text.p, text.n), text.n);
    close(fd);
}

static struct layer *on_accept(void *arg, struct io_conn *c, struct slice peer)
{
    static const struct ssh_session_ops ops = {on_ready, on_closed, on_channel};
    static const struct ssh_server_ops server = {on_key, on_prove, on_login, on_user};
    struct end *e = arg;
    (void)c;
    (void)peer;
    e->session =
        ssh_server_new(&(struct ssh_session_options){&e->lab->env, &ops, e}, &server, LAB_TRIES);
    return ssh_session_layer(e->session);
}

static void site_init(struct site *s)
{
    AUTO(buf_fini) struct buf key = {0};
    struct err err = {0};
    *s = (struct site){.keyring = keyring_new(), .dir = "/tmp/moat-link-XXXXXX"};
    alarm(PATIENCE_S);
    assert_true(mkdtemp(s->dir) && chdir(s->dir) == 0);
    lab_init(&s->lab, 1);
    ssh_private_write(identity(USER)->key, "", &key);
    write_file("key", buf_slice(&key));
    assert_int_equal(io_loop_new(&(struct io_loop_options){.command = true}, &s->loop, &err),
                     RC_OK);
    io_loop_env(s->loop)->clock = &s->lab.clock;
    s->lab.env = *io_loop_env(s->loop);
    s->lab.server.holds = true;
    struct io_listener_options opt = {
        .address = {.host = "127.0.0.1"}, .arg = &s->lab.server, .on_accept = on_accept};
    assert_int_equal(io_listener_bind(s->loop, &opt, &s->listener, &err), RC_OK);
    assert_int_equal(io_listener_begin(s->listener, &err), RC_OK);
}

/* The clock moves only to timers that are near, such as a look for a program's exit. */
static void turn(struct site *s)
{
    (void)io_loop_wait(s->loop, s->lab.now_ns + NS_PER_MS, -1);
    uint64_t next_ns = timers_next(s->lab.env.timers);
    if (next_ns > s->lab.now_ns && next_ns <= s->lab.now_ns + 50ull * NS_PER_MS)
        s->lab.now_ns += NS_PER_MS;
    timers_run(s->lab.env.timers, s->lab.now_ns);
}

static void site_fini(struct site *s)
{
    io_listener_close(s->listener);
    io_loop_free(s->loop);
    keyring_free(s->keyring);
    arena_fini(&s->arena);
    static const char *const files[] = {"key", "config", "known", "command", "started"};
    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        (void)unlink(files[i]);
    assert_true(chdir("/") == 0 && rmdir(s->dir) == 0);
}

static void on_link_ready(void *arg)
{
    ((struct site *)arg)->ready = true;
}

static void on_link_closed(void *arg, enum rc rc, const char *why)
{
    struct site *s = arg;
    s->closed = true;
    s->rc = rc;
    snprintf(s->why, sizeof(s->why), "%s", why);
}

static void open_link(struct site *s, const char *destination, const char *settings)
{
    static const struct ssh_session_ops ops = {on_link_ready, on_link_closed};
    struct sshconf_host *host = NULL;
    struct err err = {0};
    AUTO(mem_free_at)
    char *config = mem_printf("Host server\nHostname 127.0.0.1\nPort %u\nHost *\nUser tun\n"
                              "IdentityFile key\nIdentityAgent none\nUserKnownHostsFile known\n"
                              "GlobalKnownHostsFile none\nStrictHostKeyChecking accept-new\n"
                              "ServerAliveInterval 0\nHost %s\n%s\n",
                              io_listener_port(s->listener), destination, settings);
    write_file("config", slice_str(config));
    const struct sshconf_query query = {.destination = destination, .file = "config"};
    if (sshconf_host_resolve(&query, &s->arena, &host, &err) != RC_OK)
        fail_msg("%s", err.text);
    s->link = link_open(&(struct link_options){s->loop, host, s->keyring, &ops, s});
}

/* Each second is given enough turns for an end to reach the link's owner. */
static unsigned seconds_until_closed(struct site *s)
{
    unsigned seconds = 0;
    for (; !s->closed && seconds < 1000; seconds++) {
        s->lab.now_ns += NS_PER_S;
        for (int i = 0; i < 4; i++)
            timers_run(s->lab.env.timers, s->lab.now_ns);
    }
    return seconds;
}

static void a_jump_host_gets_the_long_limit_only_for_a_name(void **state)
{
    static const struct {
        const char *target, *settings;
        unsigned seconds;
    } cases[] = {
        {"192.0.2.1", "ProxyJump server", LINK_STEP_S},
        {"localhost", "ProxyJump server", LINK_STEP_S},
        {"db.example", "ProxyJump server", LINK_ANSWER_S},
        {"db.example", "ProxyJump server\nConnectTimeout 7", 7},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct site s;
        site_init(&s);
        struct stream *asked = &s.lab.server.streams[22 % STREAMS];
        open_link(&s, cases[i].target, cases[i].settings);
        while (!asked->channel && !s.closed)
            turn(&s);
        assert_int_equal(seconds_until_closed(&s), cases[i].seconds);
        assert_int_equal(s.rc, RC_TIMEOUT);
        ssh_channel_refuse(asked->channel, SSH_REFUSAL_CONNECT_FAILED, "timed out");
        site_fini(&s);
    }
}

/* The command prints the server's key, and then does this if it was run for that reason. */
static void open_with_command(struct site *s, const char *reason, const char *action)
{
    AUTO(mem_free_at)
    char *script =
        mem_printf("echo \"$2 $3 $4\" >/dev/stdout\n[ $1 = %s ] || exit 0\n%s\n", reason, action);
    write_file("command", slice_str(script));
    open_link(s, "server", "KnownHostsCommand /bin/sh command %I %H %t %K\nConnectTimeout 5");
}

static void a_known_hosts_command_that_hangs_times_out_and_the_host_is_refused(void **state)
{
    static const char *const reasons[] = {"ORDER", "HOSTNAME"};
    (void)state;
    for (size_t i = 0; i < 2 * ARRAY_LEN(reasons); i++) {
        struct site s;
        site_init(&s);
        open_with_command(&s, reasons[i / 2],
                          i % 2 ? "exec >started sleep 100" : ": >started; exec sleep 100");
        while (access("started", F_OK) != 0 && !s.closed)
            turn(&s);
        s.lab.now_ns += 20ull * NS_PER_S;
        turn(&s);
        assert_false(s.closed);
        s.lab.now_ns += 10ull * NS_PER_S;
        while (!s.closed && !s.ready)
            turn(&s);
        assert_int_equal(s.rc, RC_FOREIGN);
        assert_non_null(strstr(s.why, "KnownHostsCommand failed: /bin/sh timed out after 30 s"));
        assert_int_not_equal(access("known", F_OK), 0);
        site_fini(&s);
    }
}

static void only_a_known_hosts_command_that_succeeds_leads_to_a_login(void **state)
{
    static const char *const cases[][2] = {{"exit 0", ""},
                                           {"exit 3", "exited with status 3"},
                                           {"kill -9 $$", "exited abnormally"},
                                           {"exec cat /dev/zero", "is larger than"}};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct site s;
        site_init(&s);
        open_with_command(&s, "HOSTNAME", cases[i][0]);
        while (!s.closed && !s.ready)
            turn(&s);
        assert_int_equal(s.ready, i == 0);
        assert_non_null(strstr(s.why, cases[i][1]));
        assert_int_not_equal(access("known", F_OK), 0);
        site_fini(&s);
    }
}

static void a_link_can_be_closed_while_its_known_hosts_command_runs(void **state)
{
    static const char *const reasons[] = {"ORDER", "HOSTNAME"};
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(reasons); i++) {
        struct site s;
        site_init(&s);
        open_with_command(&s, reasons[i], ": >started; exec sleep 100");
        while (access("started", F_OK) != 0 && !s.closed)
            turn(&s);
        link_close(s.link);
        assert_int_equal(seconds_until_closed(&s), 1);
        assert_int_equal(s.rc, RC_CANCELED);
        site_fini(&s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_jump_host_gets_the_long_limit_only_for_a_name),
        cmocka_unit_test(a_known_hosts_command_that_hangs_times_out_and_the_host_is_refused),
        cmocka_unit_test(only_a_known_hosts_command_that_succeeds_leads_to_a_login),
        cmocka_unit_test(a_link_can_be_closed_while_its_known_hosts_command_runs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
