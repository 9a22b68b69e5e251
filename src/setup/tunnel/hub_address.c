#include "setup/tunnel/hub_address.h"

#include "core/base/fd.h"
#include "core/base/text.h"
#include "core/os/atomic_file.h"
#include "setup/node/host.h"
#include "setup/node/ports.h"
#include "setup/tunnel/exchange.h"
#include "setup/tunnel/hub_path.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define SSH_PORT 22

static const char *default_path(struct inviter *v)
{
    return setup_text(v->s, "%s/address", v->hub.opt.state_dir);
}

/* *out is unchanged if there is no default. Release 0.4 ranked the addresses of its records. */
static enum rc read_default(struct inviter *v, const char **out)
{
    AUTO(buf_fini) struct buf text = {0};
    const struct enrol_records *all = &v->store.records;
    if (atomic_file_read(default_path(v), &text, NULL) != RC_NOT_FOUND) {
        *out = arena_string(&v->s->arena, text_trim_space(buf_slice(&text)));
        return enrol_address_parse(*out, &(struct address){0}) ? RC_OK : RC_CORRUPT;
    }
    int64_t highest = 0;
    for (size_t i = 0; i < all->n; i++) {
        if (all->v[i].address_order > highest) {
            highest = all->v[i].address_order;
            *out = v->new_default = all->v[i].address;
        }
    }
    return RC_OK;
}

/* A router may forward its port 22 to the hub, which only the host key reveals. */
static bool has_other_host_key(struct inviter *v)
{
    struct setup scratch = {0};
    struct tunnel_token t = v->token;
    t.seed = tunnel_token_new_seed(&scratch.arena);
    t.hub.account = v->store.account;
    struct pki_key *key = tunnel_token_key(&t);
    enum rc rc = exchange_run(
        &scratch, &(struct exchange){hub_path_config(&scratch, &t), &t.hub, .signer = key});
    pki_key_free(key);
    setup_free(&scratch);
    return rc == RC_FOREIGN;
}

/* The hub does not listen on the address's port. */
static enum rc refuse_sshd(struct inviter *v, const struct inviter_terms *terms)
{
    struct setup *s = v->s;
    struct address a = tunnel_address(v->token.hub.address);
    if (a.port != SSH_PORT || !ports_accepts(a.name, a.port) ||
        !(host_is_own(a.name) || (v->token.hub.key && has_other_host_key(v))))
        return RC_OK;
    if (terms->invitation)
        setup_advise(s,
                     "To let clients connect through each member's sshd, use `moat init --ssh`.");
    setup_advise(s, "To use the hub's own port, run:");
    setup_advise(s, "  %s", setup_command(s, "address", a.name));
    return err_set(&s->err, RC_ADDR_IN_USE,
                   "cannot use the address %s: sshd listens there, not the hub",
                   v->token.hub.address);
}

enum rc hub_address_check(struct inviter *v, const struct inviter_terms *terms)
{
    enum rc rc = hub_path_parse_address(v->s, terms->address, 1, &v->token.hub.address);
    return rc == RC_OK ? refuse_sshd(v, terms) : rc;
}

enum rc hub_address_choose(struct inviter *v, const struct inviter_terms *terms)
{
    const struct sshconf_server *server = v->hub.server;
    const char **out = &v->token.hub.address;
    const char *host = server->listens[0].host;
    struct setup *s = v->s;
    if (terms->is_guest) {
        *out = terms->address;
        return RC_OK;
    }
    if (read_default(v, &host) != RC_OK && !terms->address)
        return err_set(&s->err, RC_CORRUPT,
                       "cannot read the hub's address from %s; set it with --address",
                       default_path(v));
    host = terms->address ? terms->address : host;
    v->is_detected = strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
    if ((v->is_detected && host_choose_address(s, &host) != RC_OK) ||
        hub_path_parse_address(s, host, server->listens[0].port, out) != RC_OK)
        return s->err.rc;
    struct address a = tunnel_address(*out);
    bool listens = false;
    for (size_t i = 0; i < server->n_listens; i++)
        listens |= server->listens[i].port == a.port;
    if (!listens && refuse_sshd(v, terms) != RC_OK)
        return s->err.rc;
    if (!listens && host_is_own(a.name)) /* a firewall rule may still redirect the port */
        setup_say(
            "Warning: the hub does not listen on port %u. Add \"Port %u\" to its configuration, "
            "restart the hub, and give --address again in the next invitation.",
            a.port, a.port);
    else if (terms->address)
        v->new_default = *out;
    return RC_OK;
}

enum rc hub_address_save(struct inviter *v)
{
    if (!v->new_default)
        return RC_OK;
    const char *path = v->hub.opt.state_dir;
    AUTO(fd_close_at) int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat st;
    if (fstat(dir, &st) == 0 && st.st_uid != geteuid()) /* root must not follow that user's links */
        return err_set(&v->s->err, RC_PERMISSION,
                       "%s belongs to another user; run the command as the user who starts the hub",
                       path);
    AUTO(fd_close_at) int fd = atomic_file_begin(dir, "address.new");
    if (fd >= 0 && fd_write_all(fd, slice_str(setup_text(v->s, "%s\n", v->new_default))) == RC_OK &&
        fsync(fd) == 0 && atomic_file_commit(dir, "address.new", "address"))
        return RC_OK;
    return err_set(&v->s->err, RC_IO, "cannot write to %s: %s", path, strerrordesc_np(errno));
}
