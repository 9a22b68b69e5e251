#include "server/sshd/check.h"

#include "core/base/fd.h"
#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "net/io/address.h"
#include "pki/trust/route.h"
#include "ssh/proto/private.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define RECORD_FILE     "sshd-failure"
#define RECORD_BYTES    1024u
#define DEFAULT_PORT    22u
#define NOLOGIN_FILE    "/run/nologin"
#define NOLOGIN_S       120 /* an older file is no longer a sign of a boot or a shutdown */
#define DROPPED_RETRY_S 5u

static const struct {
    const char *name;
    const char *text;
    /* sshd may count the failure. It cannot if it never saw the connection, or permitted the login.
     * A wrong host key is recorded to keep sshd's log short. */
    bool pauses;
} states[OWN_SSHD_STATE_COUNT] = {
    [OWN_SSHD_UNKNOWN] = {"unknown", "sshd could not be checked"},
    [OWN_SSHD_OK] = {"ok", "sshd admits the members"},
    [OWN_SSHD_UNREACHABLE] = {"unreachable", "sshd accepts no connections"},
    [OWN_SSHD_DROPPED] = {"dropped", "sshd drops connections before the login", true},
    [OWN_SSHD_NO_ALGORITHM] = {"no_algorithm", "sshd offers no algorithm that moat supports", true},
    [OWN_SSHD_DENIED] = {"denied", "sshd refuses the member's certificate", true},
    [OWN_SSHD_CLOSED] = {"closed",
                         "sshd closes the connection during the login, as it does if a PAM rule "
                         "refuses the account " ROUTE_ACCOUNT,
                         true},
    [OWN_SSHD_NO_FORWARDING] = {"no_forwarding", "sshd does not forward to the member's ports"},
    [OWN_SSHD_OTHER_KEY] = {"other_host_key", "sshd does not present the published host key", true},
};

static char *record_path(const char *pki)
{
    return mem_printf("%s/" RECORD_FILE, pki);
}

/* ---- Before the login ---- */

/* The record is "STATE SENTENCE". On a full disk it is empty, and still causes the pause. */
static bool read_record(struct own_sshd_check *c)
{
    AUTO(mem_free_at) char *path = record_path(c->pki);
    AUTO(fd_close_at) int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    char bytes[RECORD_BYTES];
    struct timespec now;
    struct stat st;
    if (fd < 0 || fstat(fd, &st) != 0 || clock_gettime(CLOCK_REALTIME, &now) != 0 ||
        st.st_mtime > now.tv_sec || st.st_mtime <= now.tv_sec - (time_t)OWN_SSHD_PAUSE_S)
        return false;
    const ssize_t n = read(fd, bytes, sizeof(bytes));
    struct slice text = slice_before(slice_of(bytes, n > 0 ? (size_t)n : 0), '\n');
    c->pause_s = OWN_SSHD_PAUSE_S - (unsigned)(now.tv_sec - st.st_mtime);
    c->state = own_sshd_state_find(slice_take_until(&text, ' '));
    c->why = arena_string(&c->arena, text);
    if (!states[c->state].pauses) {
        c->state = OWN_SSHD_DENIED;
        c->why = "a login to sshd has failed";
    }
    return true;
}

/* pam_nologin refuses logins while the machine boots or shuts down. */
static bool is_booting(void)
{
    struct timespec now;
    struct stat st;
    return stat(NOLOGIN_FILE, &st) == 0 && clock_gettime(CLOCK_REALTIME, &now) == 0 &&
           st.st_mtime <= now.tv_sec && st.st_mtime > now.tv_sec - NOLOGIN_S;
}

static enum rc read_file(struct own_sshd_check *c, const char *name, struct buf *out,
                         struct err *err)
{
    return atomic_file_read(arena_printf(&c->arena, "%s/%s", c->pki, name), out, err);
}

static enum rc read_credential(struct own_sshd_check *c, struct err *err)
{
    AUTO(secret_buf_fini) struct buf key = {0};
    AUTO(buf_fini) struct buf line = {0};
    AUTO(buf_fini) struct buf certificate = {0};
    if (read_file(c, "key.pem", &key, err) != RC_OK ||
        read_file(c, ROUTE_CERT_FILE, &line, err) != RC_OK ||
        ssh_private_read(buf_slice(&key), NULL, &c->key, err) != RC_OK ||
        ssh_line_read(buf_slice(&line), &certificate, err) != RC_OK)
        return err->rc;
    c->login.key = c->key;
    c->login.certificate = arena_copy(&c->arena, buf_slice(&certificate));
    return RC_OK;
}

bool own_sshd_prepare(struct own_sshd_check *c)
{
    const struct route route = route_read(c->pki, &c->arena);
    struct route_host host;
    struct err err = {0};
    if (!route_find_host(&route, c->address, &c->arena, &host)) {
        c->why = "the member's host key is not published yet";
        return false;
    }
    if (read_record(c))
        return false;
    c->postponed = is_booting();
    if (c->postponed) {
        c->why = NOLOGIN_FILE " shows that the machine is starting or stopping";
        return false;
    }
    if (read_credential(c, &err) != RC_OK ||
        ssh_line_read(slice_str(host.key), &c->published, &err) != RC_OK) {
        c->why = arena_printf(&c->arena, "cannot read the member's SSH keys: %s", err.text);
        return false;
    }
    /* A login through NAT would count against an address that other machines share. */
    c->guessed = !io_ip_is_own(host.name);
    c->login.host = c->guessed ? "127.0.0.1" : host.name;
    c->login.port = host.port;
    c->login.host_key_type = arena_string(&c->arena, slice_before(slice_str(host.key), ' '));
    return true;
}

/* ---- The login ---- */

static const char *describe_key(struct own_sshd_check *c)
{
    AUTO(buf_fini) struct buf line = {0};
    ssh_line_write(c->login.host_key, "", &line);
    const struct slice type = slice_before(buf_slice(&line), ' ');
    if (slice_is(type, c->login.host_key_type))
        return "the key has changed";
    return arena_printf(&c->arena,
                        "it has the type %.*s, because HostKeyAlgorithms or HostKey "
                        "excludes %s",
                        (int)type.n, type.p, c->login.host_key_type);
}

static void on_retry(struct timer *t)
{
    struct own_sshd_check *c = CONTAINER_OF(t, struct own_sshd_check, retry);
    own_login_start(&c->login, c->loop);
}

static void on_login(struct own_login *l)
{
    struct own_sshd_check *c = CONTAINER_OF(l, struct own_sshd_check, login);
    const bool not_found = c->guessed && l->state == OWN_SSHD_UNREACHABLE;
    if (not_found && l->port != DEFAULT_PORT) { /* NAT may translate the port too */
        l->port = DEFAULT_PORT;
        own_login_start(l, c->loop);
        return;
    }
    if (l->state == OWN_SSHD_DROPPED && !c->retry.fire) { /* MaxStartups drops at random */
        c->retry.fire = on_retry;
        env_after(io_loop_env(c->loop), &c->retry, (uint64_t)DROPPED_RETRY_S * NS_PER_S);
        return;
    }
    const bool other_key =
        l->state == OWN_SSHD_OK && !slice_eq(l->host_key, buf_slice(&c->published));
    c->state = other_key ? OWN_SSHD_OTHER_KEY : not_found ? OWN_SSHD_UNKNOWN : l->state;
    c->why = arena_printf(&c->arena, "%s (%s port %u: %s)", states[c->state].text, l->host, l->port,
                          other_key ? describe_key(c) : l->why);
    c->checked = true;
    if (c->done)
        c->done(c);
}

void own_sshd_log_in(struct own_sshd_check *c, struct io_loop *loop)
{
    c->loop = loop;
    c->login.arena = &c->arena;
    c->login.done = on_login;
    memcpy(c->login.forwards, c->ports, sizeof(c->ports));
    own_login_start(&c->login, loop);
}

/* ---- After the login ---- */

bool own_sshd_record(const struct own_sshd_check *c)
{
    if (!states[c->state].pauses) {
        if (c->state == OWN_SSHD_OK)
            own_sshd_forget(c->pki);
        return true;
    }
    AUTO(mem_free_at) char *path = record_path(c->pki);
    AUTO(mem_free_at) char *text = mem_printf("%s %s\n", states[c->state].name, c->why);
    AUTO(fd_close_at)
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
    return fd >= 0 && fd_write_all(fd, slice_str(text)) == RC_OK;
}

void own_sshd_fini(struct own_sshd_check *c)
{
    if (timer_active(&c->retry))
        timer_stop(io_loop_env(c->loop)->timers, &c->retry);
    own_login_cancel(&c->login);
    pki_key_free(c->key);
    c->key = NULL;
    buf_fini(&c->published);
    arena_fini(&c->arena);
}

bool own_sshd_forget(const char *pki)
{
    AUTO(mem_free_at) char *path = record_path(pki);
    return unlink(path) == 0;
}

const char *own_sshd_state_name(enum own_sshd_state state)
{
    return states[state].name;
}

enum own_sshd_state own_sshd_state_find(struct slice name)
{
    enum own_sshd_state state = OWN_SSHD_STATE_COUNT - 1;
    while (state > OWN_SSHD_UNKNOWN && !slice_is(name, states[state].name))
        state--;
    return state;
}

const char *own_sshd_state_text(enum own_sshd_state state)
{
    return states[state].text;
}
