/* Examines the sshd through which a member of a cluster from `moat init --ssh` is reached. */
#include "setup/sshd/sshd.h"

#include "core/base/mem.h"
#include "core/os/disk.h"
#include "core/text/outbound.h"
#include "doctor/machine/inner.h"
#include "net/io/address.h"
#include "net/io/blocking.h"
#include "pki/trust/route.h"
#include "server/sshd/check.h"
#include "setup/command/account.h"
#include "setup/profile/places.h"

#include <sys/stat.h>
#include <unistd.h>

#define SUBJECT "sshd's settings for " ROUTE_ACCOUNT

static const struct diag_rule unprepared = {
    "sshd-unprepared", .rule = "sshd must forward connections to the member, and to nothing else"};
static const struct diag_rule key_changed = {
    "sshd-host-key-changed", .rule = "members and clients accept only the published host key"};
static const struct diag_rule outdated = {
    "sshd-outdated", .rule = "sshd should refuse a revoked certificate", .warning = true};
static const struct diag_rule refuses = {"sshd-refuses-members", .rule = MACHINE_SSHD_RULE};

/* The member's files, and the record of a failure, belong to the server's account. */
static void log_in(const struct account *owner, struct own_sshd_check *c)
{
    struct blocking_loop loop;
    account_enter(owner);
    c->why = "this process cannot open a connection";
    if (own_sshd_prepare(c) && blocking_loop_init(&loop, NULL) == RC_OK) {
        own_sshd_log_in(c, loop.io);
        while (!c->checked)
            blocking_loop_wait(&loop, BLOCKING_FOREVER, -1);
        blocking_loop_fini(&loop);
        own_sshd_record(c);
    }
    account_leave(owner);
}

/* Every fix ends with `join`, which also ends the pause after a failed login. */
static char *fix_for(enum own_sshd_state state, const char *join)
{
    const char *exception = state == OWN_SSHD_CLOSED ? sshd_pam_exception() : NULL;
    if (exception)
        return mem_printf("%s && %s  # makes pam_access admit " ROUTE_ACCOUNT, exception, join);
    if (state == OWN_SSHD_OTHER_KEY)
        return mem_printf("%s  # publishes the key that sshd presents", join);
    if (state == OWN_SSHD_NO_ALGORITHM)
        return mem_printf("%s  # prints the line to add to sshd's configuration", join);
    if (state == OWN_SSHD_UNREACHABLE)
        return mem_printf("let the firewall admit connections from this machine, and then: %s",
                          join);
    return mem_printf("%s  # if that fails, find the cause with: " SSHD_LOG_COMMAND, join);
}

static void examine_login(struct scan *s, const struct program *p, const struct sshd_setup *setup,
                          const char *join)
{
    AUTO(own_sshd_fini) struct own_sshd_check c = {setup->pki, setup->address};
    if (p->origin.pid != 0) { /* sshd forwards to no port while the server is stopped */
        c.ports[0] = (uint16_t)setup->client_port;
        c.ports[1] = (uint16_t)setup->peer_port;
    }
    log_in(&(struct account){setup->uid, setup->gid}, &c);
    if (c.state == OWN_SSHD_UNKNOWN) {
        rule_report_skipped(s->report, MACHINE_SSHD_LOGIN, "%s", c.why);
        return;
    }
    rule_report_checked(s->report, MACHINE_SSHD_LOGIN);
    if (c.state == OWN_SSHD_OK)
        return;
    AUTO(mem_free_at) char *fix = fix_for(c.state, join);
    const char *cause =
        c.pause_s ? arena_printf(setup->arena,
                                 "%s; this login failed %u s ago, and to avoid a ban the next one "
                                 "is not tried for %u s",
                                 c.why, OWN_SSHD_PAUSE_S - c.pause_s, c.pause_s)
                  : c.why;
    rule_report_add(s->report, &refuses, "sshd", cause, fix);
}

void sshd_examine(struct scan *s, const struct program *p, const struct conf *conf)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf advice = {0};
    AUTO(mem_free_at) char *pki = *conf->pki ? origin_path(&p->origin, conf->pki) : NULL;
    struct route_host host;
    struct err why = {0};
    struct stat st;
    /* A member in a container has another sshd. */
    if (!pki || geteuid() != 0 || stranger_runs(p) || stat(pki, &st) != 0 ||
        !os_disk_is_same_file(pki, conf->pki) || conf->listen_client_urls.n == 0 ||
        conf->listen_peer_urls.n == 0 || conf->initial_advertise_peer_urls.n == 0)
        return;
    const struct route route = route_read(pki, &arena);
    if (!route_find_host(&route, conf->initial_advertise_peer_urls.v[0].host, &arena, &host))
        return;
    struct sshd_setup setup = {conf->pki,
                               st.st_uid,
                               st.st_gid,
                               host.name,
                               .behind_nat = outbound_is_host(slice_str(host.name)) ||
                                             !io_host_is_own(host.name),
                               .client_port = conf->listen_client_urls.v[0].port,
                               .peer_port = conf->listen_peer_urls.v[0].port,
                               .ssh_port = host.port,
                               .arena = &arena,
                               .advice = &advice,
                               .host_key = host.key};
    enum rc rc = sshd_verify(&setup, &why);
    AUTO(mem_free_at) char *dir = os_disk_parent(conf->pki);
    AUTO(mem_free_at) char *with_dir = edit_shell("moat join --ssh --dir %s", dir);
    const char *join = strcmp(conf->pki, PLACES_SYSTEM_PKI) == 0 ? "moat join --ssh" : with_dir;
    if (rc == RC_AGAIN)
        rule_report_skipped(s->report, SUBJECT, "%s", why.text);
    else
        rule_report_checked(s->report, SUBJECT);
    /* A login that is certain to fail would only bring a ban closer. */
    if (rc == RC_OK || rc == RC_AGAIN)
        examine_login(s, p, &setup, join);
    else
        rule_report_add(s->report, rc == RC_FOREIGN ? &key_changed : &unprepared, "sshd", why.text,
                        join);
    if (rc == RC_OK && setup.outdated)
        rule_report_add(s->report, &outdated, "sshd",
                        "an earlier release of moat prepared sshd, so a revoked machine can still "
                        "log in to " ROUTE_ACCOUNT ", and only TLS refuses it",
                        join);
}
