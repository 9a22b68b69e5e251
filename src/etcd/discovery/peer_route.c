#include "etcd/discovery/peer_route.h"

#include "core/base/mem.h"
#include "etcd/conf/peers.h"
#include "net/io/source_address.h"
#include "pki/trust/route_names.h"
#include "ssh/client/bastion.h"

#include <unistd.h>

static bool has_ssh_flags(const struct conf *conf)
{
    return *conf->ssh_url || *conf->ssh_hostkey || *conf->ssh_id || *conf->ssh_command;
}

bool peer_route_is_published(const struct conf *conf)
{
    AUTO(mem_free_at) char *hosts = mem_printf("%s/" ROUTE_HOSTS_FILE, conf->pki);
    return *conf->pki == '/' && !has_ssh_flags(conf) && access(hosts, F_OK) == 0;
}

/* Connect to peers over SSH, with the host keys and the private key in the --pki directory. Ignore
 * ssh_config: it is meant for the machine's other users, and a change to it must not disconnect the
 * members and cause a loss of quorum. */
static enum rc use_published(struct io_loop *loop, const struct conf *conf, struct err *err)
{
    AUTO(mem_free_at) char *hosts = mem_printf("%s/" ROUTE_HOSTS_FILE, conf->pki);
    AUTO(mem_free_at) char *key = mem_printf("%s/key.pem", conf->pki);
    const struct bastion_options opt = {.url = {ROUTE_URL, hosts, key, .ignores_config = true},
                                        .unattended = true,
                                        .is_member = true,
                                        .accepts_unlisted = true};
    return bastion_open(loop, &opt, err);
}

enum rc peer_route_set(struct io_loop *loop, const struct conf *conf, struct err *err)
{
    const struct bastion_options opt = {.url = {conf->ssh_url, conf->ssh_hostkey, conf->ssh_id},
                                        .command = conf->ssh_command,
                                        .try_names = conf->ssh_try_names,
                                        .unattended = true,
                                        .is_member = true};
    bool wanted = has_ssh_flags(conf);
    if (peer_route_is_published(conf))
        return use_published(loop, conf, err);
    if (!wanted && conf_peers_source_address(conf))
        io_dial_from(loop, conf_peers_source_address(conf));
    return wanted ? bastion_open(loop, &opt, err) : RC_OK;
}
