/* The service request and the login requests that an SSH server receives, for all inputs. */
#include "lib/ssh_keys.h"
#include "lib/ssh_session.h"

STUBS(ssh_rd_string, overwrite, ssh_algorithm_find, ssh_algorithm_fits, ssh_algorithm_plain,
      ssh_key_claimed, ssh_key_load, ssh_verify, ssh_signature_is_by, ssh_signature_flags);

#define LOOP_key_for_1 INDUCTION(true, HAVOC(i))

#include "ssh/proto/server.c"

/* ---- The application ---- */

static struct slice on_key(void *arg, size_t number)
{
    return any_slice();
}

static void on_login(void *arg, const struct ssh_login *login)
{
    CHECK(is_string(login->user) && is_string(login->algorithm) && is_payload(login->blob));
}

static void on_user(void *arg, const char *name)
{
    CHECK(is_string(name));
}

/* ---- The state ---- */

static bool is_server(const struct ssh_server *server)
{
    return is_buf(&server->offer) && is_buf(&server->first) &&
           (server->user ? is_string(server->user) && server->first.n <= SSH_PACKET_MAX
                         : server->first.n == 0);
}

/* ssh_session.c and ssh_exchange.c prove what this assumes about the session. */
static struct ssh_server *any_server(void)
{
    static struct ssh_server_ops ops = {.key = on_key, .login = on_login};
    static struct ssh_server server;
    struct ssh_session *s = &server.session;
    ops.user = any_bool() ? on_user : NULL;
    HAVOC(server);
    server.ops = &ops;
    server.user = any_bool() ? any_string(OBJECT_MAX) : NULL;
    server.first = any_buf();
    server.offer = any_buf();
    s->facts.version = any_string(SSH_VERSION_MAX);
    s->facts.host_key = a_key_algorithm;
    s->facts.id = any_slice_of(SSH_HASH_LEN);
    ASSUME(is_server(&server) && (s->phase == PHASE_SERVICE || s->phase == PHASE_LOGIN));
    return &server;
}

/* ---- Proofs ---- */

enum rc stub_take_key(struct ssh_session *s, struct slice request, bool bound, struct rd *r)
{
    CHECK(server_of(s)->user && is_server(server_of(s)));
    CHECK(is_payload(request) && is_slice(r->in) && r->in.n <= request.n);
    return ANY(enum rc);
}

enum rc stub_refuse_because(struct ssh_session *s, const char *why, struct slice name)
{
    CHECK(can_read(why, 1) && is_slice(name));
    return ANY(enum rc);
}

void prove_message(void)
{
    STUBS(take_key);
    PLANTED("ssh/proto/server.c", "memchr(user.p, 0, user.n)", "memchr(user.p, 0, SSH_USER_MAX)");
    CHECK(is_server(&(struct ssh_server){0}));
    struct ssh_server *server = any_server();
    struct rd r = {any_payload(), any_bool()};
    enum rc rc = handle_message(&server->session, ANY(unsigned), &r);
    CHECK(is_server(server));
    REACH(rc == RC_OK && server->first.n == SSH_PACKET_MAX);
}

/* The application calls ssh_server_continue only to answer the `user` callback. The session may
 * have ended while it waited for that answer. */
void prove_first_request(void)
{
    STUBS(take_key, refuse_because);
    PLANTED("ssh/proto/server.c", "allow_tries(s, tries_max);\n    if",
            "buf_fini(&server_of(s)->first);\n    if");
    struct ssh_server *server = any_server();
    ASSUME(server->user && server->session.asking);
    if (any_bool())
        server->session.phase = any_bool() ? PHASE_ENDING : PHASE_CLOSED;
    ssh_server_continue(&server->session, ANY(unsigned));
    CHECK(is_server(server));
    REACH(server->session.phase == PHASE_LOGIN);
}

void prove_key(void)
{
    STUBS(refuse_because);
    PLANTED("ssh/proto/server.c", "offer.n -= r->in.n;", "offer.n += r->in.n;");
    struct ssh_server *server = any_server();
    struct slice request = any_payload();
    struct rd r = {any_part_of(request), any_bool()};
    ASSUME(server->user); /* see stub_take_key */
    enum rc rc = take_key(&server->session, request, any_bool(), &r);
    CHECK(is_server(server));
    REACH(rc == RC_OK && server->proved);
}
