#include "setup/node/preflight.h"

#include "core/base/ip.h"
#include "core/os/disk.h"
#include "server/datadir/layout.h"
#include "server/datadir/volume.h"
#include "setup/connect/connection.h"
#include "setup/node/config.h"
#include "setup/node/data.h"
#include "setup/node/host.h"
#include "setup/node/paths.h"
#include "setup/node/ports.h"
#include "setup/node/steps.h"
#include "setup/profile/profile.h"
#include "setup/service/systemd.h"
#include "ssh/client/bastion.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define PORT_STEP 10000 /* between the suggested ports, as in etcd's examples: 22379, 32379 */
#define ASK_MS    2000u

static bool is_init(const struct node *n)
{
    return !*n->plan.invitation;
}

/* ---- Existing files ---- */

static void advise_move(struct node *n, const char *what, const char *path)
{
    struct setup *s = n->s;
    setup_advise(s, "To set %s aside, run this and repeat the command:", what);
    setup_advise(s, "  %smv -T %s %s", service_is_unit(&n->server) ? "systemctl stop moat && " : "",
                 setup_word(s, path), setup_word(s, setup_free_path(s, path)));
}

static enum rc check_files(struct node *n)
{
    struct setup *s = n->s;
    const char *const dirs[] = {n->places.pki, n->client_dir};
    if (access(setup_text(s, "%s/" PROFILE_SETTINGS_FILE, n->dir), F_OK) == 0) {
        setup_advise(s, "Give the member its own directory:");
        setup_advise(s, "  %s", setup_command(s, "dir", setup_text(s, "%s-member", n->dir)));
        return err_set(&s->err, RC_EXISTS,
                       "%s is a client directory, but this command sets up a member", n->dir);
    }
    if (access(n->places.config, F_OK) == 0 && !config_is_packaged(n->places.config)) {
        advise_move(n, "the file", n->places.config);
        return err_set(&s->err, RC_EXISTS, "%s already configures a server, and is not overwritten",
                       n->places.config);
    }
    for (size_t i = 0; i < ARRAY_LEN(dirs); i++) {
        if (os_disk_count_entries(AT_FDCWD, dirs[i]) > 0) {
            advise_move(n, "the directory", dirs[i]);
            return err_set(&s->err, RC_EXISTS, "%s is not empty, and is not overwritten", dirs[i]);
        }
    }
    return RC_OK;
}

/* ---- Existing data ---- */

/* In etcd's layout, DATA/moat is only a link. */
static void advise_move_data(struct node *n)
{
    const char *member = setup_text(n->s, "%s/member", n->places.data);
    advise_move(n, "the data", access(member, F_OK) == 0 ? member : node_data_path(n));
}

static enum rc refuse_unreadable(struct node *n, enum rc rc)
{
    struct setup *s = n->s;
    const char *data = n->places.data;
    if (is_init(n) && layout_is_convertible(data) && !layout_was_swapped(data)) {
        setup_advise(s, "To keep the data of a single etcd that has stopped cleanly, run:");
        setup_advise(s, "  moat import --snapshot %s --skip-hash-check --data-dir %s && %s",
                     setup_word(s, setup_text(s, "%s/member/snap/db", data)), setup_word(s, data),
                     setup_command(s, "adopt", NULL));
    }
    advise_move_data(n);
    return rc;
}

static enum rc refuse_to_overwrite(struct node *n)
{
    advise_move_data(n);
    return err_set(&n->s->err, RC_EXISTS, "%s already contains data, which is not overwritten",
                   n->places.data);
}

static enum rc refuse_data(struct node *n)
{
    struct setup *s = n->s;
    if (is_init(n)) {
        setup_advise(s, "To keep the data, and secure the server that holds it, run:");
        setup_advise(s, "  %s", setup_command(s, "adopt", NULL));
    } else {
        setup_advise(s, "A member that joins gets the cluster's data, and cannot add its own.");
    }
    return refuse_to_overwrite(n);
}

/* The directory is deleted as a whole, but an operator may keep a backup in it. */
static enum rc check_no_other_file(struct node *n)
{
    const char *path = node_data_find_other_file(n);
    if (!path)
        return RC_OK;
    advise_move(n, "the files", node_data_path(n));
    return err_set(&n->s->err, RC_EXISTS,
                   "%s is in the way of the member's data, and is not deleted", path);
}

/* Ask the package's server, so that one with keys is not even stopped for a moment. */
static bool package_has_keys(void)
{
    const struct slice url = SLICE_INIT("http://127.0.0.1:2379");
    const struct connect_settings to = {.endpoints = &url, .endpoints_n = 1, .timeout_ms = ASK_MS};
    AUTO(connect_close) struct connection c = {0};
    struct pb_status_response answer;
    return connect_open(&c, &to, NULL) == RC_OK &&
           calls_run(&c.calls, METHOD_STATUS, &(struct pb_status_request){0}, &answer) == RC_OK &&
           answer.header && answer.header->revision > 1;
}

static enum rc stop_server(struct node *n)
{
    AUTO(buf_fini) struct buf state = {0};
    if (!service_is_unit(&n->server))
        return RC_OK;
    /* A unit is "activating" while its server opens its data, and between restarts. */
    n->stopped_server |= systemd_capture(n->s, ARGV("is-active", n->server.unit), &state) ||
                         slice_has_prefix(buf_slice(&state), SLICE_LIT("activating"));
    return service_stop(&n->server);
}

static enum rc stop_package(struct node *n)
{
    if (service_is_running(&n->server) && !n->plan.adopt && package_has_keys())
        return refuse_data(n);
    return stop_server(n);
}

static enum rc check_existing(struct node *n)
{
    struct setup *s = n->s;
    enum node_data_state state = NODE_DATA_NONE;
    enum rc rc = check_files(n);
    if (rc == RC_OK && service_is_unit(&n->server))
        rc = stop_package(n);
    if (rc != RC_OK)
        return rc;
    rc = node_data_examine(n, &state);
    if (rc != RC_OK)
        return refuse_unreadable(n, rc);
    if (state == NODE_DATA_RUNNING) {
        const char *owner = ports_owner(s, PLAN_CLIENT_PORT);
        setup_advise(s, "Stop that server%s%s, and repeat this command.",
                     owner ? ", probably " : "", owner ? owner : "");
        return err_set(&s->err, RC_LOCKED, "a server is already running on %s", n->places.data);
    }
    if (state == NODE_DATA_WRITTEN)
        return n->plan.adopt ? RC_OK : refuse_data(n);
    n->plan.adopt = false;
    return check_no_other_file(n);
}

/* If a server has been used since an attempt that left no data, the directory is the operator's. */
static enum rc check_existing_if_used(struct node *n)
{
    enum node_data_state state = NODE_DATA_NONE;
    enum rc rc = node_data_examine(n, &state);
    return rc == RC_OK && state > NODE_DATA_UNWRITTEN ? check_existing(n) : rc;
}

enum rc preflight_check_files(struct node *n, const struct dir_decision *d)
{
    if (d->files == FILES_OF_OPERATOR)
        return check_existing(n);
    enum rc rc = d->files == FILES_OF_OPERATOR_IF_USED ? check_existing_if_used(n) : RC_OK;
    if (rc != RC_OK || !d->stops_server)
        return rc;
    rc = stop_server(n);
    node_data_await_unlocked(n);
    return rc;
}

void preflight_undo(struct node *n)
{
    if (n->stopped_server)
        (void)systemd_try(n->s, ARGV("start", n->server.unit));
    n->stopped_server = false;
}

/* ---- Ports ---- */

static int try_port(const struct plan *p, int64_t port, const char **host)
{
    const char *hosts[2];
    int error = 0;
    for (size_t i = 0, n = plan_listen_hosts(p, hosts); i < n && !error; i++) {
        *host = hosts[i];
        error = ports_try(*host, (unsigned)port);
    }
    return error;
}

bool preflight_port_is_free(const struct plan *p, int64_t port)
{
    const char *host;
    return try_port(p, port, &host) == 0;
}

static void advise_ports(struct node *n)
{
    struct setup *s = n->s;
    for (int64_t base = 2L * PORT_STEP; base + PLAN_PEER_PORT <= UINT16_MAX; base += PORT_STEP) {
        if (!preflight_port_is_free(&n->plan, base + PLAN_CLIENT_PORT) ||
            !preflight_port_is_free(&n->plan, base + PLAN_PEER_PORT))
            continue;
        setup_advise(s, "Free the port and repeat the command, or use other ports:");
        setup_advise(
            s, "  %s",
            setup_command_with(
                s, (const char *const[]){
                       "client-port", setup_text(s, "%d", (int)base + PLAN_CLIENT_PORT),
                       "peer-port", setup_text(s, "%d", (int)base + PLAN_PEER_PORT), NULL}));
        return;
    }
    setup_advise(s, "Choose other ports with --client-port and --peer-port.");
}

static enum rc check_port(struct node *n, const char *role, int64_t port)
{
    struct setup *s = n->s;
    const char *host = "";
    char text[128];
    int error = try_port(&n->plan, port, &host);
    if (error == 0)
        return RC_OK;
    const char *where = host_and_port(s, host, (unsigned)port);
    if (error != EADDRINUSE && error != EACCES)
        return err_set(&s->err, RC_IO, "cannot listen on %s: %s; choose another --address", where,
                       strerror_r(error, text, sizeof(text)));
    advise_ports(n);
    if (error == EACCES)
        return err_set(&s->err, RC_PERMISSION, "this account may not listen on %s", where);
    const char *owner = ports_owner(s, (unsigned)port);
    return err_set(&s->err, RC_ADDR_IN_USE, "the %s port %s is already in use by %s", role, where,
                   owner ? owner : "another account's process");
}

enum rc preflight_check_ports(struct node *n)
{
    const struct plan *p = &n->plan;
    if (p->client_port == p->peer_port) {
        advise_ports(n);
        return err_set(&n->s->err, RC_INVALID, "the client port and the peer port must differ");
    }
    enum rc rc = check_port(n, "client", p->client_port);
    return rc == RC_OK ? check_port(n, "peer", p->peer_port) : rc;
}

enum rc preflight_check_moved_ports(struct node *n, const struct plan *moved)
{
    const int64_t ports[] = {moved->client_port, moved->peer_port};
    const char *from[2];
    const char *to[2];
    (void)plan_listen_hosts(&n->plan, from);
    (void)plan_listen_hosts(moved, to);
    bool may_overlap = strcmp(from[0], "0.0.0.0") == 0 || strcmp(to[0], "0.0.0.0") == 0 ||
                       ip_is_same_host(from[0], to[0]) || host_is_loopback(to[0]) ||
                       steps_are_pending(&n->plan, "move");
    if (may_overlap && node_data_is_in_use(n)) /* the member's own server may have the ports */
        return RC_OK;
    for (size_t i = 0; i < ARRAY_LEN(ports); i++) {
        if (ports_try(to[0], (unsigned)ports[i]) != EADDRINUSE)
            continue;
        setup_advise(n->s, "Free the port and repeat the command, or choose another --address.");
        return err_set(&n->s->err, RC_ADDR_IN_USE, "%s cannot move, because %s is already in use",
                       moved->name, host_and_port(n->s, to[0], (unsigned)ports[i]));
    }
    return RC_OK;
}

/* ---- Before the takeover ---- */

/* This reads the settings and the key as the server will, without connecting. */
enum rc preflight_check_ssh(struct node *n)
{
    const struct plan *p = &n->plan;
    const struct bastion_options ssh = {
        .url = {p->ssh_url, p->ssh_hostkey, *p->ssh_id ? p->ssh_id : NULL}, .unattended = true};
    struct blocking_loop loop;
    if (!*p->ssh_url && *p->ssh_hostkey)
        return err_set(&n->s->err, RC_INVALID, "--ssh-hostkey needs --ssh-url");
    if (!*p->ssh_url)
        return *p->ssh_id ? err_set(&n->s->err, RC_INVALID, "--ssh-id needs --ssh-url") : RC_OK;
    account_enter(&n->account);
    bool unreadable = *p->ssh_id && euidaccess(p->ssh_id, R_OK) != 0 && errno == EACCES;
    account_leave(&n->account);
    if (unreadable && n->account.name) {
        setup_advise(n->s, "Copy the key, and repeat the command with --ssh-id /etc/moat/ssh_key:");
        setup_advise(n->s, "  install -o %s -m 600 %s /etc/moat/ssh_key", n->account.name,
                     setup_word(n->s, p->ssh_id));
        return err_set(&n->s->err, RC_PERMISSION, "the server's account %s cannot read %s",
                       n->account.name, p->ssh_id);
    }
    enum rc rc = blocking_loop_init(&loop, &n->s->err);
    if (rc != RC_OK)
        return rc;
    rc = bastion_open(loop.io, &ssh, &n->s->err);
    blocking_loop_fini(&loop);
    return rc;
}

enum rc preflight_check_unwritten(struct node *n)
{
    enum node_data_state state = NODE_DATA_NONE;
    enum rc rc = node_data_examine(n, &state);
    if (rc != RC_OK)
        return rc;
    return state > NODE_DATA_UNWRITTEN ? refuse_data(n) : check_no_other_file(n);
}

enum rc preflight_require_data(struct node *n)
{
    struct setup *s = n->s;
    if (node_data_exists(n))
        return RC_OK;
    setup_advise(s, "Mount the data's volume, and repeat this command. If the data is lost, run "
                    "this where the CA is,");
    setup_advise(s, "and then run the command that it prints on this machine:");
    setup_advise(s, "  moat invite --member --replace %s", setup_word(s, n->plan.name));
    return err_set(&s->err, RC_NOT_FOUND, "the member %s was set up in %s, but %s has no data",
                   n->plan.name, n->dir, n->places.data);
}

static enum rc check_space(struct node *n, enum dir_data action)
{
    const char *data = n->places.data;
    /* Data that is adopted or deleted already has the space that the new member needs. */
    if ((action != DATA_SET_ASIDE && node_data_exists(n)) ||
        volume_check(data, data, 0, &n->s->err) == RC_OK)
        return RC_OK;
    setup_advise(n->s, "Free some space and repeat the command, or use --dir on another disk.");
    return RC_NO_SPACE;
}

enum rc preflight_check_takeover(struct node *n, const struct dir_decision *d)
{
    enum rc rc = preflight_check_ssh(n);
    if (rc == RC_OK)
        rc = check_space(n, d->data);
    if (rc == RC_OK && !n->stopped_server)
        rc = stop_server(n);
    if (rc != RC_OK || n->plan.adopt)
        return rc;
    if (d->data == DATA_DELETE_IF_UNWRITTEN)
        return preflight_check_unwritten(n);
    /* In etcd's layout, moving DATA/moat away would leave the data in place. */
    const char *db = setup_text(n->s, "%s/member/snap/db", n->places.data);
    return access(db, F_OK) == 0 ? refuse_to_overwrite(n) : RC_OK;
}
