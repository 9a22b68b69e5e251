/* A member without data finds its place among those that run, or hears in words why it has none. */
#include "server/run/join.h"

#include "core/base/mem.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

/* A member that runs, as far as its pages go; on a thread, since join waits for them. */
struct web {
    pthread_t thread;
    int fd;
    unsigned port;
    const char *version;
    char members[512];
};

static void answer(const struct web *w, int fd)
{
    char in[4096] = "";
    char out[1024];
    size_t n = 0;
    while (!strstr(in, "\r\n\r\n")) {
        ssize_t got = recv(fd, in + n, sizeof(in) - 1 - n, 0);
        if (got <= 0)
            return;
        n += (size_t)got;
    }
    const char *page = strncmp(in, "GET /version ", 13) == 0 ? w->version : w->members;
    int length = snprintf(out, sizeof(out),
                          "HTTP/1.1 200 OK\r\nContent-Length: %zu\r\nConnection: close\r\n\r\n%s",
                          strlen(page), page);
    (void)!send(fd, out, (size_t)length, MSG_NOSIGNAL);
}

static void *serve(void *arg)
{
    const struct web *w = arg;
    for (int fd; (fd = accept(w->fd, NULL, NULL)) >= 0; close(fd))
        answer(w, fd);
    return NULL;
}

static void open_web(struct web *w)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t n = sizeof(at);
    *w = (struct web){.version = "{\"etcdserver\":\"3.7.0\",\"moat_cluster\":\"cafe\"}"};
    w->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(w->fd, (const struct sockaddr *)&at, n), 0);
    assert_int_equal(listen(w->fd, 8), 0);
    assert_int_equal(getsockname(w->fd, (struct sockaddr *)&at, &n), 0);
    w->port = ntohs(at.sin_port);
    snprintf(w->members, sizeof(w->members),
             "[{\"id\":17216961135462248174,\"peerURLs\":[\"http://127.0.0.1:%u\"],\"name\":\"a\","
             "\"clientURLs\":[\"http://127.0.0.1:2\"]},"
             "{\"id\":7,\"peerURLs\":[\"http://127.0.0.1:1\"],\"isLearner\":true}]",
             w->port);
    assert_int_equal(pthread_create(&w->thread, NULL, serve, w), 0);
}

static void close_web(struct web *w)
{
    shutdown(w->fd, SHUT_RDWR);
    pthread_join(w->thread, NULL);
    close(w->fd);
}

/* The member b, which is to join. */
static void load(const char *peer_transport, struct conf *out)
{
    static char *const none[] = {NULL};
    char *cluster = mem_printf("%s,b=http://127.0.0.1:1", peer_transport);
    char flags[][64] = {"--name",
                        "b",
                        "--initial-advertise-peer-urls",
                        "http://127.0.0.1:1",
                        "--initial-cluster-state",
                        "existing",
                        "--initial-cluster"};
    char *argv[ARRAY_LEN(flags) + 1];
    enum conf_action action;
    struct err err = {0};
    for (size_t i = 0; i < ARRAY_LEN(flags); i++)
        argv[i] = flags[i];
    argv[ARRAY_LEN(flags)] = cluster;
    if (conf_load((int)ARRAY_LEN(argv), argv, none, out, &action, &err) != RC_OK)
        fail_msg("%s", err.text);
    free(cluster);
}

struct joined {
    enum rc rc;
    uint64_t cluster;
    uint64_t member;
    struct err err;
};

static struct joined join_with(const struct web *w, const char *more)
{
    struct joined j = {0};
    struct conf conf = {0};
    char *peer_transport = mem_printf("%sa=http://127.0.0.1:%u", more, w->port);
    load(peer_transport, &conf);
    struct identity id = {0};
    struct peer_transport t = {0};
    j.rc = join_ask(&(struct first_start){.conf = &conf, .id = &id, .peer_transport = &t}, &j.err);
    buf_fini(&t.first_contacts);
    j.cluster = id.cluster_id;
    j.member = id.member_id;
    conf_fini(&conf);
    free(peer_transport);
    return j;
}

/* As founder 7 of the cluster that the web server describes. */
static enum rc check_new(struct conf *conf, struct err *err)
{
    struct identity id = {.member_id = 7, .cluster_id = 0xcafe};
    enum join_outcome outcome;
    struct peer_transport t = {0};
    struct first_start f = {.conf = conf, .id = &id, .peer_transport = &t};
    enum rc rc = join_check_new(&f, &outcome, err);
    buf_fini(&t.first_contacts);
    return rc;
}

static void expect_refused(const struct joined *j, enum rc rc, const char *why)
{
    assert_int_equal(j->rc, rc);
    if (!strstr(j->err.text, why))
        fail_msg("%s", j->err.text);
}

static void a_member_gets_the_id_that_it_was_added_with(void **state)
{
    (void)state;
    struct web w;
    open_web(&w);
    struct joined j = join_with(&w, "");
    if (j.rc != RC_OK)
        fail_msg("%s", j.err.text);
    assert_true(j.cluster == 0xcafe);
    assert_true(j.member == 7);
    close_web(&w);
}

static void the_flags_must_name_the_members_that_there_are(void **state)
{
    (void)state;
    struct web w;
    open_web(&w);
    struct joined j = join_with(&w, "c=http://127.0.0.1:3,");
    expect_refused(&j, RC_INVALID, "member count is unequal: the cluster has 2 members, but");
    snprintf(w.members, sizeof(w.members),
             "[{\"id\":1,\"peerURLs\":[\"http://127.0.0.1:%u\"]},"
             "{\"id\":7,\"peerURLs\":[\"http://127.0.0.1:9\"]}]",
             w.port);
    j = join_with(&w, "");
    expect_refused(&j, RC_INVALID,
                   "no member of the cluster has the peer URLs given for b (http://127.0.0.1:1)");
    close_web(&w);
}

static void list_two(struct web *w, const struct web *other, const char *more)
{
    snprintf(w->members, sizeof(w->members),
             "[{\"id\":%u,\"peerURLs\":[\"http://127.0.0.1:%u\"]},"
             "{\"id\":%u,\"peerURLs\":[\"http://127.0.0.1:%u\"]}%s]",
             w->port, w->port, other->port, other->port, more);
}

static void a_lagging_follower_does_not_prevent_the_join(void **state)
{
    (void)state;
    struct web w[2];
    open_web(&w[0]);
    open_web(&w[1]);
    AUTO(mem_free_at) char *second = mem_printf("c=http://127.0.0.1:%u,", w[1].port);
    for (size_t i = 0; i < 2; i++) { /* either member may be asked first */
        struct web *lagging = &w[i];
        struct web *current = &w[1 - i];
        list_two(lagging, current, "");
        list_two(current, lagging, ",{\"id\":7,\"peerURLs\":[\"http://127.0.0.1:1\"]}");
        struct joined j = join_with(&w[0], second);
        if (j.rc != RC_OK)
            fail_msg("%s", j.err.text);
        assert_true(j.member == 7);

        list_two(current, lagging,
                 ",{\"id\":7,\"peerURLs\":[\"http://127.0.0.1:1\"],"
                 "\"clientURLs\":[\"http://127.0.0.1:2\"]}");
        j = join_with(&w[0], second);
        expect_refused(&j, RC_FOREIGN, "member 7 has already been bootstrapped");

        list_two(current, lagging, "");
        j = join_with(&w[0], second);
        expect_refused(&j, RC_INVALID, "member count is unequal");
    }
    close_web(&w[0]);
    close_web(&w[1]);
}

static void an_etcd_is_not_joined(void **state)
{
    (void)state;
    struct web w;
    open_web(&w);
    w.version = "{\"etcdserver\":\"3.4.23\",\"etcdcluster\":\"3.4.0\"}";
    struct joined j = join_with(&w, "");
    expect_refused(&j, RC_FOREIGN, "is an etcd");
    w.version = "<html>It works!</html>";
    j = join_with(&w, "");
    expect_refused(&j, RC_MALFORMED, "is not a cluster member");
    close_web(&w);
}

static void what_makes_no_sense_is_refused(void **state)
{
    static const char *const pages[] = {
        "", "[]", "{}", "[{\"id\":\"x\"}]", "[{\"peerURLs\":7}]", "[{\"id\":1"};
    (void)state;
    struct web w;
    open_web(&w);
    for (size_t i = 0; i < ARRAY_LEN(pages); i++) {
        snprintf(w.members, sizeof(w.members), "%s", pages[i]);
        struct joined j = join_with(&w, "");
        expect_refused(&j, RC_MALFORMED, "did not return a member list");
    }
    close_web(&w);
}

static void without_an_answer_there_is_no_cluster_to_join(void **state)
{
    (void)state;
    struct web w;
    struct conf conf = {0};
    struct err err = {0};
    open_web(&w);
    close_web(&w);
    struct joined j = join_with(&w, "");
    expect_refused(&j, j.rc, "cannot fetch cluster info from peer urls: ");
    assert_int_not_equal(j.rc, RC_OK);
    load("a=http://127.0.0.1:2", &conf); /* a new cluster begins like that */
    assert_int_equal(check_new(&conf, &err), RC_OK);
    conf_fini(&conf);
}

/* What it had promised is lost with its data: it must not vote again. */
static void who_has_lost_its_data_is_refused(void **state)
{
    (void)state;
    struct web w;
    struct conf conf = {0};
    struct err err = {0};
    open_web(&w);
    char *peer_transport = mem_printf("a=http://127.0.0.1:%u", w.port);
    load(peer_transport, &conf);
    assert_int_equal(check_new(&conf, &err), RC_OK); /* it never ran */
    snprintf(w.members, sizeof(w.members),
             "[{\"id\":1,\"peerURLs\":[\"http://127.0.0.1:%u\"]},{\"id\":7,\"peerURLs\":"
             "[\"http://127.0.0.1:1\"],\"clientURLs\":[\"http://127.0.0.1:2\"]}]",
             w.port);
    assert_int_equal(check_new(&conf, &err), RC_FOREIGN);
    assert_non_null(strstr(err.text, "member 7 has already been bootstrapped"));
    struct joined j = join_with(&w, "");
    expect_refused(&j, RC_FOREIGN, "member 7 has already been bootstrapped");
    free(peer_transport);
    conf_fini(&conf);
    close_web(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_member_gets_the_id_that_it_was_added_with),
        cmocka_unit_test(the_flags_must_name_the_members_that_there_are),
        cmocka_unit_test(a_lagging_follower_does_not_prevent_the_join),
        cmocka_unit_test(an_etcd_is_not_joined),
        cmocka_unit_test(what_makes_no_sense_is_refused),
        cmocka_unit_test(without_an_answer_there_is_no_cluster_to_join),
        cmocka_unit_test(who_has_lost_its_data_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
