#include "server/run/shared_ca.h"

#include "core/base/mem.h"
#include "core/crypto/ca_overlap.h"
#include "core/os/atomic_file.h"

/* TLS reports a file that it cannot read. */
static bool peers_trust_clients(const char *peers_path, const char *clients_path)
{
    AUTO(buf_fini) struct buf peers = {0};
    AUTO(buf_fini) struct buf clients = {0};
    return atomic_file_read(peers_path, &peers, NULL) == RC_OK &&
           atomic_file_read(clients_path, &clients, NULL) == RC_OK &&
           ca_overlap(buf_slice(&peers), buf_slice(&clients));
}

static bool listens_with_tls(const struct conf_urls *urls)
{
    for (size_t i = 0; i < urls->n; i++)
        if (conf_url_is_tls(&urls->v[i]))
            return true;
    return false;
}

void shared_ca_warn(const struct conf *conf, bool bound, struct log *log)
{
    const struct conf_tls *peers = &conf->peer_tls;
    const struct conf_tls *clients = &conf->client_tls;
    if (bound || peers->names.n > 0 || peers->hostnames.n > 0 ||
        !listens_with_tls(&conf->listen_peer_urls))
        return;
    bool system = !*peers->ca && peers->ask && !*clients->ca && clients->ask;
    if (!system && !(*peers->ca && *clients->ca && peers_trust_clients(peers->ca, clients->ca)))
        return;
    log_warn(log, "peer.shared_ca", "file", STR(system ? "the system's CAs" : peers->ca), "why",
             STR("the client CA is also trusted for peers, directly or through its issuer, so any "
                 "client with a certificate can impersonate a member on the peer port and read and "
                 "write all data"),
             "help",
             STR("set --peer-identity=san, --peer-cert-allowed-cn or --peer-cert-allowed-hostname, "
                 "or use a separate CA for --peer-trusted-ca-file"));
}
