/* ssh_url - reaches the members of a cluster that was set up with --ssh-url. A command uses the
 * settings of its account's client directory, and moat-ca.service uses those of the member. */
#include "core/cli/environment.h"
#include "core/os/atomic_file.h"
#include "etcd/client/outbound_route.h"
#include "pki/doctor/dial.h"
#include "setup/attendant/inner.h"
#include "setup/profile/profile.h"
#include "ssh/client/bastion.h"

#define RETRY_MS_MIN 2000u
#define RETRY_MS_MAX 300000u

const struct field attendant_ssh_fields[] = {
    {"url", FIELD_TEXT, offsetof(struct tunnel_url, url)},
    {"hostkey", FIELD_TEXT, offsetof(struct tunnel_url, hostkey)},
    {"id", FIELD_TEXT, offsetof(struct tunnel_url, id)},
    {0},
};

static bool is_service(void)
{
    const char *home = environment_get("HOME");
    return home && strcmp(home, ATTENDANT_HOME) == 0;
}

static bool find_url(struct turn *t, struct tunnel_url *out)
{
    AUTO(profile_fini) struct profile p = {0};
    AUTO(buf_fini) struct buf text = {0};
    if (is_service())
        return atomic_file_read(ATTENDANT_SSH_FILE, &text, NULL) == RC_OK &&
               fields_read(attendant_ssh_fields, buf_slice(&text), &t->calls.arena, out) == RC_OK;
    if (profile_read(&p, NULL, NULL) != RC_OK || !*p.settings.ssh_url ||
        strcmp(p.settings.cluster, t->cluster.id) != 0)
        return false;
    *out = tunnel_url_copy(
        &(struct tunnel_url){p.settings.ssh_url, p.settings.ssh_hostkey, p.settings.ssh_id},
        &t->calls.arena);
    return true;
}

static void route_outbound(struct turn *t, struct blocking_loop *loop)
{
    const struct texts *urls = &t->cluster.endpoints;
    struct slice *endpoints = arena_alloc(&t->calls.arena, urls->n * sizeof(*endpoints));
    for (size_t i = 0; i < urls->n; i++)
        endpoints[i] = slice_str(urls->v[i]);
    outbound_route_open(loop->io, &(struct outbound_route_options){
                                      endpoints, urls->n, identity_options(&t->a->identity)});
}

static bool open_ssh(struct turn *t)
{
    struct blocking_loop *loop = &t->a->ssh;
    struct bastion_options ssh = {.try_names = true, .unattended = true};
    struct err why = {0};
    if (loop->io || !find_url(t, &ssh.url))
        return loop->io;
    if (blocking_loop_init(loop, &why) != RC_OK || bastion_open(loop->io, &ssh, &why) != RC_OK) {
        blocking_loop_fini(loop);
        loop->io = NULL;
    }
    if (loop->io)
        route_outbound(t, loop);
    loop->stop_fd = t->a->loop.stop_fd;
    return loop->io;
}

/* The copied files may not suffice, for example if an agent has the member's key. The service then
 * keeps connecting directly, which works while the ports are open. */
static bool ssh_has_worked(struct turn *t)
{
    struct attendant *a = t->a;
    if (a->ssh_has_worked || blocking_now_ns() < a->ssh_retry_ns)
        return a->ssh_has_worked;
    for (size_t i = 0; i < t->cluster.endpoints.n && !a->ssh_has_worked; i++) {
        AUTO(probe_fini) struct probe seen = {0};
        AUTO(fetch_endpoint_fini) struct fetch_endpoint to = {0};
        fetch_endpoint_parse(slice_str(t->cluster.endpoints.v[i]), &to);
        probe_server(&a->ssh, &to, &(struct probe_options){.host = to.host, .out = &seen});
        a->ssh_has_worked = seen.handshake_done;
    }
    /* Each attempt may be a failed login, which tools such as fail2ban count. */
    a->ssh_retry_ns = blocking_deadline(backoff_next(&a->ssh_backoff, RETRY_MS_MIN, RETRY_MS_MAX));
    return a->ssh_has_worked;
}

struct blocking_loop *ssh_url_loop(struct turn *t)
{
    return open_ssh(t) && (!is_service() || ssh_has_worked(t)) ? &t->a->ssh : &t->a->loop;
}

struct blocking_loop *ssh_url_cluster_loop(struct turn *t)
{
    return is_service() && t->a->first_endpoint % 2 == 1 ? ssh_url_loop(t) : &t->a->loop;
}
