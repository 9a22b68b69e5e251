#include "setup/node/client_ports.h"

#include "core/base/fnv.h"
#include "core/os/atomic_file.h"
#include "setup/listen/forwarder.h"
#include "setup/node/host.h"
#include "setup/node/ports.h"
#include "setup/profile/local_ports.h"
#include "setup/service/child.h"
#include "setup/service/systemd.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#define ENV_DIR         "/etc/moat/listen"
#define ENV_START       "MOAT_CLIENT_DIR=\""
#define FIRST_USER_PORT 1024
#define POLL_MS         100u

struct ports_service {
    struct service service;
    const char *owner; /* the account's name */
    const char *env;   /* the file that names the directory of that account's system unit */
    const char *named; /* the directory in that file, or "" */
};

static struct ports_service service_of(struct setup *s, const char *dir, struct account owner)
{
    AUTO(buf_fini) struct buf text = {0};
    struct account found;
    const char *name = setup_text(s, "%u", owner.uid ? owner.uid : geteuid());
    if (account_look_up(s, name, &found, NULL) == RC_OK && !strpbrk(found.name, " @\\$"))
        name = found.name;
    const char *instance =
        geteuid() == 0 ? name : setup_text(s, "%08x", (uint32_t)fnv_hash(FNV_SEED, slice_str(dir)));
    struct ports_service v = {
        {s,
         service_choose(s, geteuid() == 0 ? SERVICE_SYSTEM : SERVICE_USER, "moat-listen@.service"),
         setup_text(s, "moat-listen@%s.service", instance),
         tool_concat(s, ARGV("join", "--forward"), ARGV("--dir", dir)), "the forwarder", owner},
        name,
        setup_text(s, ENV_DIR "/%s.env", name)};
    (void)!atomic_file_read(v.env, &text, NULL);
    struct slice rest = buf_slice(&text);
    (void)slice_take_until(&rest, '"');
    v.named = arena_string(&s->arena, slice_before(rest, '"'));
    return v;
}

static const char *stored_ports(struct setup *s, const char *dir)
{
    AUTO(profile_fini) struct profile p = {0};
    (void)!profile_read(&p, dir, NULL);
    return setup_text(s, "%s", p.listen ? p.listen : "");
}

static enum rc check_port(const struct service *v, const struct io_address *a)
{
    char text[IO_HOST_MAX + 16];
    bool is_unprivileged = service_is_unit(v) || v->account.uid != 0;
    int error = a->port < FIRST_USER_PORT && is_unprivileged
                    ? EACCES
                    : ports_try(io_host_is_localhost(a->host) ? "127.0.0.1" : a->host, a->port);
    if (error == 0)
        return RC_OK;
    const char *user = error == EADDRINUSE ? ports_owner(v->s, a->port) : NULL;
    io_address_text(a, text, sizeof(text));
    setup_advise(v->s, "Repeat the command with another port for --listen.");
    return err_set(&v->s->err, RC_ADDR_IN_USE, "cannot listen on %s: %s%s%s", text,
                   strerrordesc_np(error), user ? " by " : "", user ? user : "");
}

static enum rc check_path(struct setup *s, const char *dir, const struct account *owner)
{
    return geteuid() == 0 ? account_check_path(owner, dir, &s->err) : RC_OK;
}

enum rc client_ports_find_owner(struct setup *s, const char *dir, const struct account *wanted,
                                struct account *out)
{
    *out = wanted ? *wanted : (struct account){0};
    if (access(wanted ? setup_text(s, "%s/" PROFILE_SETTINGS_FILE, dir) : dir, F_OK) != 0)
        return RC_OK; /* the enrolment sets the owner */
    struct stat st;
    *out = stat(dir, &st) == 0 ? account_of(&st) : (struct account){0};
    if (wanted && wanted->uid != out->uid)
        return err_set(&s->err, RC_PERMISSION,
                       "%s belongs to user %u, not to the account of --owner; check the path for "
                       "symbolic links, or correct --owner",
                       dir, out->uid);
    if (out->uid != 0 && account_look_up(s, setup_text(s, "%u", out->uid), out, NULL) != RC_OK)
        out->home = "/";
    return check_path(s, dir, out);
}

enum rc client_ports_check(struct setup *s, const char *dir, const struct account *owner)
{
    const struct ports_service v = service_of(s, dir, *owner);
    struct local_ports ports;
    struct local_ports old;
    if (local_ports_parse(s->options.listen, &ports, &s->err) != RC_OK || ports.n == 0 ||
        (service_is_unit(&v.service) && service_check_path(s, dir) != RC_OK))
        return s->err.rc;
    if (geteuid() != 0 && strcmp(v.named, dir) == 0)
        return err_set(&s->err, RC_PERMISSION,
                       "a system unit serves the ports of %s; repeat the command as root, with "
                       "--dir %s",
                       dir, setup_word(s, dir));
    if (v.service.kind == SERVICE_SYSTEM && *v.named && strcmp(v.named, dir) != 0 &&
        *stored_ports(s, v.named))
        return err_set(&s->err, RC_EXISTS,
                       "%s already serves the ports of %s; choose another account with --owner",
                       v.service.unit, v.named);
    (void)!local_ports_parse(stored_ports(s, dir), &old, NULL);
    for (size_t i = 0; i < ports.n; i++)
        if (!local_ports_contain(&old, &ports.v[i]) && check_port(&v.service, &ports.v[i]) != RC_OK)
            return s->err.rc;
    return RC_OK;
}

static enum rc start_service(struct setup *s, struct ports_service *v, const char *dir)
{
    if (v->service.kind == SERVICE_SYSTEM) {
        if (mkdir(ENV_DIR, 0755) == 0)
            (void)chmod(ENV_DIR, 0755); /* whatever the umask */
        if (atomic_file_write(v->env, slice_str(setup_text(s, ENV_START "%s\"\n", dir)),
                              ATOMIC_FILE_PUBLIC, &s->err) != RC_OK)
            return s->err.rc;
    }
    if (service_enable(&v->service) != RC_OK ||
        (s->changed ? service_restart(&v->service) : service_start(&v->service)) != RC_OK) {
        service_advise_log(&v->service);
        return s->err.rc;
    }
    if (service_is_unit(&v->service))
        setup_say("The %s unit %s forwards the local ports to the members.",
                  v->service.kind == SERVICE_USER ? "user" : "system", v->service.unit);
    if (v->service.kind == SERVICE_USER)
        systemd_advise_linger(s, "keep the ports open");
    return RC_OK;
}

static enum rc remove_service(const struct ports_service *v, const char *dir)
{
    bool is_named = strcmp(v->named, dir) == 0;
    if (geteuid() != 0 && is_named)
        setup_say("To remove the unit of the local ports, run: sudo systemctl disable "
                  "moat-listen@%s && sudo rm %s",
                  v->owner, v->env);
    if (!service_is_unit(&v->service) || (geteuid() == 0 && !is_named))
        return RC_OK; /* a forwarder ends when its directory has no ports */
    enum rc rc = service_remove(&v->service);
    if (rc == RC_OK && geteuid() == 0)
        (void)unlink(v->env);
    return rc;
}

/* This is no error, because a standby or a new member may be missing from the endpoints. */
static void warn_of_unknown_members(struct setup *s, const char *dir)
{
    AUTO(profile_fini) struct profile p = {0};
    struct local_ports ports;
    if (profile_read(&p, dir, NULL) != RC_OK || local_ports_parse(p.listen, &ports, NULL) != RC_OK)
        return;
    for (const struct io_address *m = ports.member; m < ports.member + ports.n; m++) {
        const char *url = setup_text(s, "https://%s", host_and_port(s, m->host, m->port));
        bool is_known = m->port == 0;
        for (size_t i = 0; i < p.settings.endpoints_n; i++)
            is_known |= slice_is(p.settings.endpoints[i], url);
        if (!is_known)
            setup_say("Warning: %s is not an endpoint of this client. Give --listen each address "
                      "as `moat ctl member list` prints it.",
                      url);
    }
}

enum rc client_ports_start(struct setup *s, const char *dir, const struct account *owner)
{
    if (check_path(s, dir, owner) != RC_OK) /* the directory may be new */
        return s->err.rc;
    struct ports_service v = service_of(s, dir, *owner);
    const char *old = stored_ports(s, dir);
    bool differs = strcmp(old, s->options.listen) != 0;
    enum rc rc = *s->options.listen || !*old ? RC_OK : remove_service(&v, dir);
    /* After an interruption, the repeated command must not find the old ports' forwarder. */
    if (differs && *old && *s->options.listen && service_is_unit(&v.service))
        service_disable(&v.service);
    s->changed |= differs;
    account_enter(&v.service.account);
    if (rc == RC_OK && differs)
        rc = profile_set_listen(dir, s->options.listen, &s->err);
    warn_of_unknown_members(s, dir);
    account_leave(&v.service.account);
    if (differs && *old && !service_is_unit(&v.service))
        setup_sleep_ms(2 * FORWARDER_RELOAD_MS); /* until the previous forwarder has ended */
    return rc == RC_OK && *s->options.listen ? start_service(s, &v, dir) : rc;
}

enum rc client_ports_stay(struct setup *s, const char *dir)
{
    if (child_is_running()) {
        setup_say("The ports are open until you stop this command. To open them again, run: "
                  "moat join --forward --dir %s",
                  setup_word(s, dir));
        output_result(&s->result, s->changed);
    }
    while (child_is_running())
        setup_sleep_ms(POLL_MS);
    return child_exit_status() == 0 ? RC_OK : err_set(&s->err, RC_IO, "the forwarder has failed");
}

enum rc client_ports_remove(struct setup *s, const char *dir)
{
    if (!*stored_ports(s, dir))
        return RC_OK;
    struct account owner;
    if (client_ports_find_owner(s, dir, NULL, &owner) != RC_OK)
        return s->err.rc;
    const struct ports_service v = service_of(s, dir, owner);
    return remove_service(&v, dir);
}
