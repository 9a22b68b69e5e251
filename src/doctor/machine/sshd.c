/* Examines the sshd through which a member of a cluster from `moat init --ssh` is reached. */
#include "setup/sshd/sshd.h"

#include "core/base/mem.h"
#include "core/os/disk.h"
#include "doctor/machine/inner.h"
#include "net/io/address.h"
#include "pki/trust/route.h"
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
                               .behind_nat = !io_host_is_own(host.name),
                               .client_port = conf->listen_client_urls.v[0].port,
                               .peer_port = conf->listen_peer_urls.v[0].port,
                               .ssh_port = host.port,
                               .arena = &arena,
                               .advice = &advice,
                               .host_key = host.key};
    enum rc rc = sshd_verify(&setup, &why);
    AUTO(mem_free_at) char *dir = os_disk_parent(conf->pki);
    AUTO(mem_free_at) char *with_dir = edit_shell("moat join --ssh --dir %s", dir);
    if (rc == RC_AGAIN) {
        rule_report_skipped(s->report, SUBJECT, "%s", why.text);
        return;
    }
    if (rc != RC_OK)
        rule_report_add(s->report, rc == RC_FOREIGN ? &key_changed : &unprepared, "sshd", why.text,
                        strcmp(conf->pki, PLACES_SYSTEM_PKI) == 0 ? "moat join --ssh" : with_dir);
    else if (setup.outdated)
        rule_report_add(s->report, &outdated, "sshd",
                        "an earlier release of moat prepared sshd, so a revoked machine can still "
                        "log in to " ROUTE_ACCOUNT ", and only TLS refuses it",
                        strcmp(conf->pki, PLACES_SYSTEM_PKI) == 0 ? "moat join --ssh" : with_dir);
    rule_report_checked(s->report, SUBJECT);
}
