#include "etcd/discovery/peer_route.h"

#include "etcd/conf/peers.h"
#include "net/io/source_address.h"
#include "ssh/client/bastion.h"

enum rc peer_route_set(struct io_loop *loop, const struct conf *conf, struct err *err)
{
    const struct bastion_options opt = {.url = {conf->ssh_url, conf->ssh_hostkey, conf->ssh_id},
                                        .command = conf->ssh_command,
                                        .try_names = conf->ssh_try_names,
                                        .unattended = true};
    bool wanted = *conf->ssh_url || *conf->ssh_hostkey || *conf->ssh_id || *conf->ssh_command;
    if (!wanted && conf_peers_source_address(conf))
        io_dial_from(loop, conf_peers_source_address(conf));
    return wanted ? bastion_open(loop, &opt, err) : RC_OK;
}
