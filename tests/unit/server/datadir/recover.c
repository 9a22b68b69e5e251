/* What a stopped member reports of itself, what is refused, and what is left of a cluster when it
 * goes on alone. That it may be cut off at any place is shown with the whole program
 * (tests/integration/server/test_recover.py). */
#include "server/datadir/recover.h"

#include "core/base/mem.h"
#include "core/os/disk.h"
#include "db/lmdb/store.h"
#include "db/member/member.h"
#include "net/io/loop.h"
#include "server/datadir/datadir.h"
#include "wire/raft_request.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#define NOBODY  65534u
#define CLUSTER 0xc1u
#define SELF    0x51u
#define OTHER   0x52u
#define OWN_URL "http://10.0.0.1:2380"
#define URL     "http://10.0.0.2:2380"

struct bench {
    char root[32];
    char away[48]; /* where nobody looks */
    struct recover_place at;
    uint64_t self;
    struct datadir dir;
    struct disk disk;
    struct arena arena;
    struct pb_recover_report report;
    struct err err;
};

static void remove_all(const char *path)
{
    AUTO(mem_free_at) char *command = mem_printf("rm -rf '%s'", path);
    assert_int_equal(system(command), 0);
}

static void move(const char *from, const char *to)
{
    remove_all(to);
    assert_int_equal(rename(from, to), 0);
}

/* ---- A member that runs, and stops ---- */

struct life {
    const struct bench *bench;
    struct member *member;
    struct storage *storage;
    struct member_proposal proposal;
};

static enum rc open_storage(void *arg, struct member_identity *id, struct storage **out,
                            struct err *err)
{
    struct life *l = arg;
    enum rc rc = store_open(&(struct store_options){.path = l->bench->dir.db,
                                                    .cluster_id = CLUSTER,
                                                    .member_id = l->bench->self},
                            &l->storage, err);
    id->cluster = CLUSTER;
    id->member = l->bench->self;
    *out = l->storage;
    return rc;
}

static void told(struct member_proposal *p, struct state_reply *reply, enum member_why why)
{
    (void)p;
    assert_int_equal(reply->error, ETCD_OK);
    assert_int_equal(why, MEMBER_WHY_ERROR);
    buf_fini(&reply->body);
}

static void propose(struct life *l, uint32_t field, const struct wire_message *m, const void *r)
{
    static const struct member_proposal_ops ops = {.done = told};
    AUTO(buf_fini) struct buf body = {0};
    l->proposal.ops = &ops;
    wire_encode(m, r, &body);
    (void)member_propose(l->member, &l->proposal,
                         &(struct member_request){.field = field, .body = buf_slice(&body)});
}

static void put(struct life *l)
{
    const struct pb_put_request r = {.key = SLICE_LIT("a"), .value = SLICE_LIT("b")};
    propose(l, RAFT_REQUEST_PUT, &wire_put_request, &r);
}

static void add_other(struct life *l)
{
    struct slice own = SLICE_LIT(OWN_URL);
    struct slice url = SLICE_LIT(URL);
    struct pb_member self = {.id = SELF, .peer_urls = &own, .peer_urls_n = 1};
    struct pb_member other = {.id = OTHER, .peer_urls = &url, .peer_urls_n = 1};
    const struct pb_member_change_request r = {.self = &self, .member = &other};
    propose(l, RAFT_REQUEST_MEMBER_ADD, &wire_member_change_request, &r);
}

static void live(const struct bench *b, const struct consensus_bootstrap *with,
                 void (*act)(struct life *l))
{
    struct log quiet = {.level = LOG_FATAL};
    struct io_loop *loop = NULL;
    struct err err = {0};
    struct life l = {.bench = b};
    assert_int_equal(io_loop_new(&(struct io_loop_options){.log = &quiet}, &loop, &err), RC_OK);
    const struct member_options options = {.env = io_loop_env(loop),
                                           .address = OWN_URL,
                                           .log_dir = b->dir.wal,
                                           .trim_step = 1000,
                                           .entry_bytes_max = WAL_ENTRY_BYTES_MAX,
                                           .storage_name = b->dir.db,
                                           .name = "",
                                           .beginning = with,
                                           .arg = &l,
                                           .open_storage = open_storage};
    if (member_open(&options, &l.member, &err) != RC_OK)
        fail_msg("%s", err.text);
    if (act)
        act(&l);
    member_stop(l.member);
    member_free(l.member);
    storage_close(l.storage);
    io_loop_free(loop);
}

/* ---- The bench ---- */

static int set_up(void **state)
{
    struct bench *b = mem_zalloc(sizeof(*b));
    *b = (struct bench){.root = "/tmp/moat-recover-XXXXXX", .self = SELF};
    assert_non_null(mkdtemp(b->root));
    snprintf(b->away, sizeof(b->away), "%s/away", b->root);
    b->at = (struct recover_place){b->root, ""};
    os_disk_init(&b->disk);
    assert_int_equal(datadir_find(b->root, "", &b->dir, &b->err), RC_OK);
    assert_int_equal(datadir_make(&b->dir, &b->disk, &b->err), RC_OK);
    *state = b;
    return 0;
}

static int tear_down(void **state)
{
    struct bench *b = *state;
    remove_all(b->root);
    datadir_fini(&b->dir);
    arena_fini(&b->arena);
    free(b);
    return 0;
}

static const struct pb_recover_report *report(struct bench *b)
{
    if (recover_report(&b->at, &b->arena, &b->report, &b->err) != RC_OK)
        fail_msg("%s", b->err.text);
    return &b->report;
}

static void expect_refused(struct bench *b, enum rc rc, const char *words)
{
    b->err = (struct err){0};
    assert_int_equal(recover_report(&b->at, &b->arena, &b->report, &b->err), rc);
    if (!strstr(b->err.text, words))
        fail_msg("\"%s\" is not in: %s", words, b->err.text);
}

/* Two voters, of which this one has the log that says so, and a key. */
static void have_two(const struct bench *b)
{
    live(b, NULL, put);
    live(b, NULL, add_other);
    live(b, NULL, NULL);
}

/* ---- Tests ---- */

static void a_member_without_a_majority_knows_the_others_from_its_log(void **state)
{
    struct bench *b = *state;
    const struct consensus_server servers[] = {{SELF, OWN_URL}, {OTHER, URL}, {7, "http://c:1"}};
    live(b, &(struct consensus_bootstrap){.servers = servers, .server_n = 3}, NULL);
    const struct pb_recover_report *r = report(b);
    assert_true(r->cluster_id == CLUSTER && r->member_id == SELF && r->left_cluster_id == 0);
    assert_true(r->last_index == 1 && r->last_term == 1);
    assert_true(r->voters_n == 3 && r->members_n == 3);
    assert_true(r->voters[1] == OTHER && r->members[1].id == OTHER);
    assert_true(slice_eq(r->members[1].peer_urls[0], SLICE_LIT(URL)));
}

static void it_tells_how_far_it_is_and_since_when_nothing_has_changed(void **state)
{
    struct bench *b = *state;
    have_two(b);
    struct pb_recover_report first = *report(b);
    assert_true(first.voters_n == 2 && first.members_n == 2);
    assert_int_equal(first.revision, 2);
    assert_true(first.last_index > first.applied_index); /* who votes was not agreed on yet */
    assert_int_equal(first.applied_at.n, strlen("2026-01-31T23:59:59Z"));
    assert_true(slice_cmp(first.applied_at, first.reported_at) <= 0);
    time_t then = time(NULL);
    while (time(NULL) == then)
        usleep(1000);
    live(b, NULL, NULL); /* alone it can change nothing */
    assert_true(slice_eq(report(b)->applied_at, first.applied_at));
    assert_true(slice_cmp(first.reported_at, b->report.reported_at) < 0);
}

static void what_is_not_a_stopped_member_is_refused(void **state)
{
    struct bench *b = *state;
    struct storage *storage = NULL;
    expect_refused(b, RC_NOT_FOUND, "does not exist: specify the server's --data-dir");
    live(b, NULL, put);
    assert_int_equal(store_open(&(struct store_options){.path = b->dir.db}, &storage, &b->err),
                     RC_OK);
    expect_refused(b, RC_LOCKED, "in use by another process");
    storage_close(storage);
    b->at.wal_dir = "/proc/nowhere";
    expect_refused(b, RC_NOT_FOUND, "specify the server's --wal-dir");
    b->at.wal_dir = "";
    (void)report(b);
    if (geteuid() != 0)
        return;
    assert_int_equal(chown(b->dir.root, NOBODY, (gid_t)-1), 0);
    expect_refused(b, RC_PERMISSION,
                   "the server could not open files that another user creates there");
}

static void a_log_of_another_member_is_refused(void **state)
{
    struct bench *b = *state;
    live(b, NULL, put);
    move(b->dir.wal, b->away);
    remove_all(b->dir.db);
    b->self = OTHER;
    live(b, NULL, put);
    assert_int_equal(report(b)->member_id, OTHER);
    move(b->away, b->dir.wal);
    expect_refused(b, RC_FOREIGN, "belong to different members");
}

static void it_goes_on_alone_with_all_that_its_log_has(void **state)
{
    struct bench *b = *state;
    have_two(b);
    struct pb_recover_report r = *report(b);
    assert_int_equal(recover_take(&b->at, &r, &b->err), RC_OK);
    assert_true(r.cluster_id != CLUSTER);
    assert_true(report(b)->cluster_id == r.cluster_id && b->report.left_cluster_id == 0);
    assert_true(b->report.voters_n == 1 && b->report.voters[0] == SELF);
    assert_true(b->report.members_n == 1 && b->report.members[0].id == SELF);
    assert_int_equal(b->report.revision, 2);
}

static void what_failed_half_way_is_told_and_can_be_repeated(void **state)
{
    struct bench *b = *state;
    AUTO(mem_free_at) char *lock = mem_printf("%s/lock", b->dir.wal);
    struct file *reader = NULL;
    have_two(b);
    struct pb_recover_report r = *report(b);
    assert_int_equal(disk_open(&b->disk, lock, DISK_READ, &reader, &b->err), RC_OK);
    assert_int_equal(file_lock(reader), RC_OK);
    assert_int_equal(recover_take(&b->at, &r, &b->err), RC_LOCKED);
    file_close(reader);
    assert_int_equal(report(b)->left_cluster_id, CLUSTER);
    assert_true(b->report.cluster_id == r.cluster_id && r.cluster_id != CLUSTER);
    r = b->report;
    assert_int_equal(recover_take(&b->at, &r, &b->err), RC_OK);
    assert_true(report(b)->left_cluster_id == 0 && b->report.cluster_id == r.cluster_id);
    assert_int_equal(b->report.revision, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_member_without_a_majority_knows_the_others_from_its_log,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(it_tells_how_far_it_is_and_since_when_nothing_has_changed,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_is_not_a_stopped_member_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_log_of_another_member_is_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(it_goes_on_alone_with_all_that_its_log_has, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(what_failed_half_way_is_told_and_can_be_repeated, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests_name("app/recover", tests, NULL, NULL);
}
