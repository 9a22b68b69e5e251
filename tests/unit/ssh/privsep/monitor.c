/* The keeper and the signer do what a hub needs, and refuse the rest; so do the sandboxes. All of
 * it as one user: tests/integration/ssh/test_hub_keeper.py has several. */
#include "ssh/privsep/monitor.h"

#include "core/base/fd.h"
#include "net/io/loop.h"
#include "ssh/privsep/helper.h"
#include "ssh/privsep/monitor_process.h"
#include "ssh/privsep/sandbox.h"
#include "ssh/privsep/signer.h"
#include "ssh/privsep/sockets.h"
#include "ssh/proto/private.h"
#include "ssh/proto/sign.h"
#include "ssh/proto/wire.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <netdb.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

static struct lab {
    char dir[32];
    struct permit_account me;
    struct io_loop *loop;
    struct monitor *monitor;
    bool happened;
    unsigned good_configs, bad_configs, accounts;
    size_t record_bytes;
    enum rc rc;
    int fd;
    struct buf signature;
} lab;

static const struct monitor_options options = {.args.file = "config", .control = "control"};

static void put(const char *name, struct slice text)
{
    int fd = open("new", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_int_equal(fd_write_all(fd, text), RC_OK);
    close(fd);
    assert_int_equal(rename("new", name), 0);
}

static void on_config(void *arg, struct monitor_config *config, const struct err *err)
{
    (void)arg;
    lab.bad_configs += err->rc != RC_OK;
    lab.good_configs += config != NULL;
    if (config)
        sshconf_server_free(config->server);
    lab.happened = true;
}

static void on_account(void *arg, const char *name, struct permit_account *account,
                       struct sshconf_files *files)
{
    (void)arg;
    assert_string_equal(name, account->name);
    assert_true(files->replays);
    lab.record_bytes = files->record.n;
    lab.accounts++;
    lab.happened = true;
}

static void on_settled(void *arg)
{
    (void)arg;
    lab.happened = true;
}

static void on_lost(void *arg)
{
    (void)arg;
    fail();
}

static void on_done(void *arg, int fd, const struct err *err)
{
    lab.fd = fd;
    lab.rc = err->rc;
    on_settled(arg);
}

static void await(void)
{
    struct env *env = io_loop_env(lab.loop);
    uint64_t until_ns = env_now_ns(env) + 30ULL * NS_PER_S;
    for (lab.happened = false; !lab.happened; io_loop_wait(lab.loop, until_ns, -1))
        assert_true(env_now_ns(env) < until_ns);
}

static enum rc outcome(void)
{
    for (lab.rc = RC_COUNT; lab.rc == RC_COUNT;)
        await();
    return lab.rc;
}

static enum rc look_up(const char *name)
{
    monitor_look_up(lab.monitor, name, on_done, NULL);
    return outcome();
}

static struct monitor_socket *at(const char *name, bool unlinks)
{
    static char path[128];
    static struct monitor_socket s;
    snprintf(path, sizeof(path), "%s/%s", lab.dir, name);
    s = (struct monitor_socket){lab.me.name, path, 0177, unlinks};
    return &s;
}

static enum rc publish(const char *name, bool unlinks)
{
    monitor_bind(lab.monitor, at(name, unlinks), on_done, NULL);
    return outcome();
}

static enum rc reach(const char *name)
{
    monitor_connect(lab.monitor, at(name, false), on_done, NULL);
    return outcome();
}

static void in_child(bool (*holds)(int), int with)
{
    int status;
    pid_t pid = fork();
    if (pid == 0)
        _exit(!holds(with));
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

static bool listens(int fd)
{
    return listen(fd, 0) == 0;
}

/* Another program's socket, with room for one connection. */
static int service(const char *name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof(address.sun_path), "%s", name);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&address, sizeof(address)), 0);
    in_child(listens, fd);
    return fd;
}

static void put_files(void)
{
    AUTO(buf_fini) struct buf text = {0};
    AUTO(buf_fini) struct buf blob = {0};
    struct pki_key *key;
    assert_int_equal(pki_key_new(PKI_ED25519, 0, &key, NULL), RC_OK);
    ssh_private_write(key, "", &text);
    put("key", buf_slice(&text));
    buf_clear(&text);
    ssh_key_write(key, &blob);
    ssh_line_write(buf_slice(&blob), "me", &text);
    put("keys", buf_slice(&text));
    buf_clear(&text);
    buf_printf(&text, "Include %s/*.conf\nStrictModes no\nAuthorizedKeysFile %s/keys\n", lab.dir,
               lab.dir);
    put("config", buf_slice(&text));
    pki_key_free(key);
}

static int set_up(void **state)
{
    (void)state;
    struct monitor_config config;
    lab = (struct lab){.dir = "/tmp/moat-keeper-XXXXXX"};
    assert_true(mkdtemp(lab.dir) && chdir(lab.dir) == 0);
    put_files();
    assert_int_equal(permit_account_find(NULL, &lab.me, NULL), RC_OK);
    assert_int_equal(monitor_open(&options, &config, &lab.monitor, NULL), RC_OK);
    sshconf_server_free(config.server);
    assert_int_equal(io_loop_new(&(struct io_loop_options){.command = true}, &lab.loop, NULL),
                     RC_OK);
    monitor_attach(lab.monitor, lab.loop, &(struct monitor_events){on_config, on_account, on_lost},
                   NULL);
    return (int)look_up(lab.me.name);
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *walk)
{
    (void)st, (void)kind, (void)walk;
    return remove(path);
}

static int tear_down(void **state)
{
    (void)state;
    umask(022); /* a test that binds a socket in this process leaves the socket's mask */
    monitor_close(lab.monitor);
    io_loop_free(lab.loop);
    permit_account_fini(&lab.me);
    buf_fini(&lab.signature);
    return nftw(lab.dir, remove_one, 4, FTW_DEPTH | FTW_PHYS); /* NOLINT(concurrency-mt-unsafe) */
}

static void test_each_change_is_told_once(void **state)
{
    (void)state;
    assert_int_equal(look_up("no such user"), RC_NOT_FOUND);
    assert_int_equal(look_up(lab.me.name), RC_OK);
    assert_int_equal(lab.accounts, 1);
    put("keys", SLICE_LIT("# one\n"));
    assert_int_equal(look_up(lab.me.name), RC_OK);
    assert_int_equal(lab.accounts, 2);
    put("keys", SLICE_LIT("# two\n"));
    await();
    assert_int_equal(lab.accounts, 3);
    monitor_forget(lab.monitor, lab.me.name);
    put("more.conf", SLICE_LIT("Nonsense yes\n"));
    await();
    assert_int_equal(lab.bad_configs, 1);
    unlink("more.conf");
    await();
    assert_int_equal(lab.good_configs, 1);
    assert_int_equal(lab.accounts, 3);
}

static void test_an_account_has_a_limit_however_many_files_it_has(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf line = {0};
    for (char name[] = "a.keys"; name[0] < 'i'; name[0]++) {
        put(name, SLICE_LIT("#"));
        assert_int_equal(truncate(name, SSHCONF_RECORD_MAX / 4), 0);
    }
    buf_printf(&line, "AuthorizedKeysFile %s/*.keys\n", lab.dir);
    put("more.conf", buf_slice(&line));
    while (lab.accounts < 2)
        await();
    assert_in_range(lab.record_bytes, SSHCONF_RECORD_MAX, SSHCONF_RECORD_MAX + SSHCONF_FILE_MAX);
}

static void test_as_in_sshd_a_strict_hub_replaces_its_own_socket(void **state)
{
    (void)state;
    static const struct monitor_options strict = {.args.strict = true};
    AUTO(sockets_fini) struct sockets s;
    sockets_init(&s, &strict, getpid());
    assert_true(sockets_bind(&s, &lab.me, at("a", true), 1, NULL) >= 0);
    assert_true(sockets_bind(&s, &lab.me, at("a", true), 2, NULL) >= 0);
    sockets_unbind(&s, at("a", true)->path, 0);
    assert_int_equal(access("a", F_OK), 0);
}

static void test_only_stale_sockets_are_replaced_unasked(void **state)
{
    (void)state;
    close(service("stale"));
    service("live");
    service("control");
    assert_int_equal(publish("stale", false), RC_OK);
    assert_int_equal(publish("live", false), RC_ADDR_IN_USE);
    assert_int_equal(publish("live", true), RC_OK);
    assert_int_equal(publish("./live", true), RC_ADDR_IN_USE);
    assert_int_equal(publish("control", true), RC_ADDR_IN_USE);
    assert_int_equal(publish("key", true), RC_ADDR_IN_USE);
    put("live", SLICE_LIT("no longer ours"));
    monitor_close(lab.monitor);
    lab.monitor = NULL;
    assert_true(access("stale", F_OK) != 0);
    assert_true(access("live", F_OK) == 0 && access("control", F_OK) == 0);
}

static void test_a_canceled_bind_takes_back_its_own_socket_alone(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2 * HELPER_WINDOW; i++)
        monitor_cancel(monitor_bind(lab.monitor, at("gone", false), on_done, NULL));
    assert_int_equal(publish("kept", false), RC_OK);
    monitor_cancel(monitor_bind(lab.monitor, at("kept", false), on_done, NULL));
    assert_int_equal(look_up(lab.me.name), RC_OK);
    assert_true(access("gone", F_OK) != 0 && access("kept", F_OK) == 0);
}

static void count_answer(void *count, int fd, const struct err *err)
{
    (void)fd, (void)err;
    *(unsigned *)count += lab.rc == RC_COUNT; /* only until the awaited request is answered */
}

static void test_a_request_waits_for_few_requests_of_another_account(void **state)
{
    static unsigned earlier;
    (void)state;
    for (unsigned i = 0; i < 32; i++)
        monitor_connect(lab.monitor, &(struct monitor_socket){"other", "/absent"}, count_answer,
                        &earlier);
    monitor_connect(lab.monitor, &(struct monitor_socket){"third", "/absent"}, on_done, NULL);
    assert_int_equal(outcome(), RC_PERMISSION);
    assert_in_range(earlier, 1, 5);
}

static void test_no_other_name_leads_anywhere(void **state)
{
    (void)state;
    service("control");
    service("service");
    assert_int_equal(publish("published", false), RC_OK);
    assert_false(link("control", "a") || link("published", "b") || symlink("service", "c") ||
                 symlink(".", "d") || mkdir("e", 0700) || symlink("target", "f"));
    assert_true(listens(service("of-the-hub")));
    assert_int_equal(reach("of-the-hub"), RC_NOT_FOUND);
    assert_int_equal(reach("a"), RC_NOT_FOUND);
    assert_int_equal(reach("b"), RC_NOT_FOUND);
    assert_int_equal(reach("published/below"), RC_NOT_FOUND);
    assert_int_equal(reach("c"), RC_PERMISSION);
    assert_int_equal(reach("d/service"), RC_PERMISSION);
    assert_int_equal(reach("e/../service"), RC_PERMISSION);
    assert_int_equal(publish("d/target", true), RC_PERMISSION);
    assert_int_equal(publish("f", true), RC_ADDR_IN_USE);
    assert_int_equal(reach("service"), RC_OK);
    assert_int_equal(reach("service"), RC_AGAIN); /* it is full, and nobody waits for it */
}

static void test_an_account_that_nobody_can_enter_has_no_sockets(void **state)
{
    (void)state;
    assert_int_equal(publish("a", false), RC_OK);
    put("more.conf", SLICE_LIT("DenyUsers *\n"));
    monitor_reload(lab.monitor);
    assert_int_equal(publish("b", false), RC_PERMISSION);
    assert_int_equal(reach("b"), RC_PERMISSION);
}

static void test_the_monitor_enforces_the_settings_for_sockets_itself(void **state)
{
    static const struct {
        const char *settings;
        bool binds, connects;
    } rows[] = {
        {"AllowTcpForwarding no", false, false},
        {"AllowTcpForwarding local", false, true},
        {"AllowStreamLocalForwarding remote", true, false},
        {"PermitStreamLocalListen /elsewhere", false, true},
        {"PermitStreamLocalOpen /elsewhere", true, false},
        {"PermitOpen localhost:80\nPermitListen 80", false, false},
        {"PermitStreamLocalOpen /tmp/*/service\nPermitStreamLocalListen /tmp/*/?", true, true},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        unlink("service");
        int fd = service("service");
        put("more.conf", slice_str(rows[i].settings));
        monitor_reload(lab.monitor);
        assert_int_equal(publish((char[]){(char)('a' + i), 0}, false),
                         rows[i].binds ? RC_OK : RC_PERMISSION);
        assert_int_equal(reach("service"), rows[i].connects ? RC_OK : RC_PERMISSION);
        close(fd);
    }
}

static void test_an_account_whose_keys_may_not_forward_has_no_sockets(void **state)
{
    (void)state;
    put("keys", SLICE_LIT("restrict ssh-ed25519 "
                          "AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"));
    assert_int_equal(look_up(lab.me.name), RC_OK);
    assert_int_equal(publish("a", false), RC_PERMISSION);
}

static void test_requests_that_are_cut_are_refused(void **state)
{
    (void)state;
    AUTO(helper_close) struct helper h;
    AUTO(buf_fini) struct buf body = {0};
    assert_int_equal(helper_open(&h, "keeper", monitor_serve, &options, NULL), RC_OK);
    message_wr_name(&body, "somebody");
    for (int kind = MESSAGE_LOOK_UP; kind <= MESSAGE_PROVE; kind++) {
        for (size_t n = 0; n < body.n; n++) {
            message_fini(&h.in);
            message_send(h.socket, (enum message_kind)kind, slice_of(body.p, n), STDERR_FILENO);
            assert_int_equal(message_receive(h.socket, 1024, &h.in), RC_OK);
            assert_int_not_equal(h.in.body.p[0], RC_OK);
        }
    }
    message_fini(&h.in);
    assert_int_equal(fd_write_all(h.socket, SLICE_LIT("\2too long")), RC_OK);
    assert_int_equal(message_receive(h.socket, 1024, &h.in), RC_CLOSED);
}

static void on_signed(void *arg, struct slice signature)
{
    buf_clear(&lab.signature);
    buf_append_slice(&lab.signature, signature);
    on_settled(arg);
}

static bool signs(const struct monitor_call *call)
{
    assert_non_null(call);
    await();
    return lab.signature.n > 0;
}

static void test_the_signer_signs_hashes_and_proofs_alone(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf warnings = {0};
    AUTO(buf_fini) struct buf blobs = {0};
    struct privileges as = privileges_choose();
    struct signer_options opt = {(const char *[]){"key"}, 1, .as = &as};
    struct slice longer = SLICE_LIT("thirty-three bytes are not a hash");
    struct slice hash = slice_skip(longer, 1);
    struct signer *s;
    struct ssh_key key;
    assert_int_equal(signer_open(&opt, &warnings, &s, NULL), RC_OK);
    signer_attach(s, lab.loop, on_lost, NULL);
    assert_int_equal(ssh_key_parse(signer_key(s, 0), &key, NULL), RC_OK);
    assert_false(signs(signer_sign(s, 0, "ssh-ed25519", longer, on_signed, NULL)));
    assert_false(signs(signer_sign(s, 1, "ssh-ed25519", hash, on_signed, NULL)));
    assert_true(signs(signer_sign(s, 0, "ssh-ed25519", hash, on_signed, NULL)));
    assert_int_equal(ssh_verify(&key, hash, buf_slice(&lab.signature)), RC_OK);
    for (int times = 1; times <= 2; times++) {
        ssh_wr_string(&blobs, signer_key(s, 0));
        assert_int_equal(signs(signer_prove(s, hash, "", buf_slice(&blobs), on_signed, NULL)),
                         times == 1);
    }
    signer_close(s);
}

static bool opens(const char *path, int flags)
{
    return open(path, flags | O_CLOEXEC, 0600) >= 0;
}

static bool has_sockets(int family)
{
    return socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0) >= 0;
}

static bool is_alone(pid_t parent)
{
    return execl("/bin/false", "false", NULL) != 0 && errno == ENOSYS && kill(parent, 0) != 0;
}

static bool hub_is_confined(pid_t parent)
{
    struct addrinfo *found;
    struct sandbox in = sandbox_hub(open("state", O_RDONLY | O_CLOEXEC), NULL);
    return getaddrinfo("localhost", NULL, NULL, &found) == 0 && has_sockets(AF_INET) &&
           opens("state/a", O_WRONLY | O_CREAT | O_TRUNC) &&
           renameat(AT_FDCWD, "state/a", AT_FDCWD, "state/b") == 0 &&
           opens("key", O_RDONLY) != in.landlock &&
           opens("enrolled/new", O_WRONLY | O_CREAT) != in.landlock &&
           opens("enrolled/tun", O_WRONLY) != in.landlock &&
           (!in.seccomp || (is_alone(parent) && fork() < 0));
}

static bool monitor_is_confined(pid_t parent)
{
    struct sandbox in = sandbox_monitor("enrolled");
    return opens("enrolled/a", O_WRONLY | O_CREAT | O_TRUNC) &&
           renameat(AT_FDCWD, "enrolled/a", AT_FDCWD, "enrolled/b") == 0 &&
           (renameat(AT_FDCWD, "enrolled/b", AT_FDCWD, "b") == 0) != in.landlock &&
           opens("state/c", O_WRONLY | O_CREAT) != in.landlock &&
           opens("keys", O_WRONLY) != in.landlock &&
           (!in.seccomp || (is_alone(parent) && !has_sockets(AF_INET)));
}

static bool signer_is_confined(pid_t parent)
{
    return !sandbox_signer().seccomp ||
           (is_alone(parent) && !has_sockets(AF_UNIX) && !opens("key", O_RDONLY));
}

static void test_what_a_sandbox_says_is_in_force(void **state)
{
    (void)state;
    assert_int_equal(mkdir("state", 0700), 0);
    assert_int_equal(mkdir("enrolled", 0700), 0);
    put("enrolled/tun", SLICE_LIT("records"));
    in_child(hub_is_confined, getpid());
    in_child(monitor_is_confined, getpid());
    in_child(signer_is_confined, getpid());
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_each_change_is_told_once),
        TEST(test_an_account_has_a_limit_however_many_files_it_has),
        TEST(test_as_in_sshd_a_strict_hub_replaces_its_own_socket),
        TEST(test_only_stale_sockets_are_replaced_unasked),
        TEST(test_a_canceled_bind_takes_back_its_own_socket_alone),
        TEST(test_a_request_waits_for_few_requests_of_another_account),
        TEST(test_no_other_name_leads_anywhere),
        TEST(test_an_account_that_nobody_can_enter_has_no_sockets),
        TEST(test_the_monitor_enforces_the_settings_for_sockets_itself),
        TEST(test_an_account_whose_keys_may_not_forward_has_no_sockets),
        TEST(test_requests_that_are_cut_are_refused),
        TEST(test_the_signer_signs_hashes_and_proofs_alone),
        TEST(test_what_a_sandbox_says_is_in_force),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
