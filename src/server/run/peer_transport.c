#include "server/run/peer_transport.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/text/host_pattern.h"
#include "core/text/outbound.h"
#include "db/lmdb/image.h"
#include "etcd/client/discover.h"
#include "etcd/conf/options.h"
#include "etcd/conf/peers.h"
#include "etcd/discovery/peer_route.h"
#include "net/tls/certificate.h"
#include "server/datadir/install.h"
#include "server/peer/sniff.h"
#include "ssh/client/bastion.h"
#include "ssh/client/pause.h"

#include <stdlib.h>

/* ---- Routes and TLS settings for outgoing peer connections ---- */

static enum peers_identity identity_kind(const struct conf *c)
{
    static const enum peers_identity kinds[] = {[CONF_PEER_OFF] = PEERS_IDENTITY_OFF,
                                                [CONF_PEER_TOFU] = PEERS_IDENTITY_FIRST_KEY,
                                                [CONF_PEER_SAN] = PEERS_IDENTITY_HOSTS};
    if (c->peer_identity == CONF_PEER_AUTO)
        return *c->pki ? PEERS_IDENTITY_HOSTS : PEERS_IDENTITY_OFF;
    return kinds[c->peer_identity];
}

enum rc peer_transport_init(struct peer_transport *o, struct io_loop *loop, const struct conf *conf,
                            struct err *err)
{
    struct tunnel_seed seed;
    o->loop = loop;
    o->conf = conf;
    for (size_t i = 0; i < conf->seeds.n; i++)
        if (tunnel_seed_parse(conf->seeds.v[i], &seed, err) != RC_OK)
            return RC_INVALID;
    if (host_pattern_in_url(conf->ssh_url) && !conf->peer_tls.any_address &&
        conf_peers_need_certificates(conf))
        log_info(io_loop_env(loop)->log, "peer.over_ssh", "what",
                 STR("--ssh-url has %h, so peers arrive through this machine's SSH server: the "
                     "source address of a peer connection from this machine is not compared with "
                     "the peer's certificate"));
    o->has_route = peer_route_is_published(conf);
    return peer_route_set(loop, conf, err);
}

/* Switch to dialing peers through SSH. Close the direct connections now, because a firewall may
 * later cut them silently. */
void peer_transport_follow_route(struct peer_transport *o)
{
    if (o->has_route || !peer_route_is_published(o->conf))
        return;
    o->has_route = true;
    enum rc rc = peer_route_set(o->loop, o->conf, &(struct err){0});
    must(rc == RC_OK); /* cannot fail: the SSH files are not read until a connection logs in */
    log_info(
        io_loop_env(o->loop)->log, "peer.over_ssh", "what",
        STR("all members accept connections through SSH, so this member now dials them that way"));
    if (o->peers)
        peers_reconnect(o->peers);
}

enum rc peer_transport_load_tls(struct peer_transport *o, struct tls_config *peers, struct err *err)
{
    const struct conf *c = o->conf;
    struct tls_options to = conf_options_trust(c, &c->peer_tls);
    to.cert = c->peer_tls.client_cert;
    to.key = c->peer_tls.client_key;
    to.domain =
        client_required_domain(c->discovery.domain, c->peer_tls.ca, c->discovery.require_domain);
    enum rc rc = tls_config_begin(peers, err);
    return rc == RC_OK && !o->tls ? tls_config_outgoing(peers, &to, &o->tls, err) : rc;
}

enum rc peer_transport_check_switch(const struct conf *conf, struct err *err)
{
    if (*conf->members_file)
        return err_set(err, RC_INVALID,
                       "cannot switch from etcd with --members-file: keep etcd's flags until all "
                       "members have taken over");
    if (conf_peers_is_outbound(conf))
        return err_set(err, RC_INVALID,
                       "cannot switch from etcd as an outbound member (%s): keep etcd's peer URL "
                       "until all members have taken over",
                       conf->initial_advertise_peer_urls.v[0].text);
    if (identity_kind(conf) == PEERS_IDENTITY_OFF)
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "cannot switch from etcd: etcd's peer protocol does not match certificates to "
                   "members, as --peer-identity and --pki require. Set --peer-identity=off until "
                   "all members have taken over");
}

/* ---- Incoming connections on the peer URLs ---- */

/* An incoming connection, until its first bytes show whether it comes from a member. */
struct caller {
    struct peer_transport *peer_transport;
    struct http_peer peer;
    struct x509_st *certificate;
};

static struct layer *on_known(void *arg, bool member)
{
    const struct caller *c = arg;
    struct peer_transport *o = c->peer_transport;
    /* The server accepts no Raft connections at the moment, so the peer will have to reconnect. */
    if (member && !o->peers)
        return o->serve_probe ? o->serve_probe(o->arg) : NULL;
    /* Limit TCP's retransmission backoff, so that data arrives soon after an outage. That costs
     * little on an incoming connection, where this member sends only small messages such as lease
     * renewals, and no log entries. */
    if (member && c->peer.conn)
        io_conn_limit_backoff(c->peer.conn);
    return member ? peers_accept(o->peers, c->peer.address, c->certificate, c->peer.called_back)
                  : o->serve(o->arg, &c->peer);
}

static void on_gone(void *arg)
{
    struct caller *c = arg;
    tls_certificate_drop(c->certificate);
    free(c);
}

struct layer *peer_transport_accept(struct peer_transport *o, const struct http_peer *peer)
{
    struct caller *c = mem_alloc(sizeof(*c));
    *c = (struct caller){o, *peer, tls_certificate_keep(peer->certificate)};
    /* Clear the fields that are valid only during this call. The peer handlers do not use them. */
    c->peer.certificate = NULL;
    c->peer.name = (struct slice){0};
    return peer_sniff_new(&(struct peer_sniff_options){
        .arg = c, .next = on_known, .free_arg = on_gone, .env = io_loop_env(o->loop)});
}

/* ---- Links to the other members ---- */

static enum rc adopt(void *arg, const char *path, uint64_t *index, struct err *err)
{
    const struct peer_transport *o = arg;
    return install_adopt(path, io_loop_env(o->loop)->disk, o->id->cluster_id, o->id->member_id,
                         index, err);
}

static void on_state(void *arg, const char *path, uint64_t index)
{
    struct peer_transport *o = arg;
    free(o->received);
    o->received = mem_strdup(path);
    o->received_index = index;
    events_add(o->events, LIFE_SNAPSHOT);
}

static void on_removed(void *arg)
{
    const struct peer_transport *o = arg;
    o->on_removed(o->arg);
}

static void on_stop(void *arg, enum rc rc, const char *sentence)
{
    const struct peer_transport *o = arg;
    o->on_stop(o->arg, rc, sentence);
}

static void on_foreign(void *arg, uint64_t cluster, uint64_t to, struct slice urls)
{
    const struct peer_transport *o = arg;
    if (o->on_foreign)
        o->on_foreign(o->foreign_arg, cluster, to, urls);
}

static struct layer *serve_call_back(void *arg, uint16_t port, struct io_conn *c,
                                     struct slice address)
{
    const struct peer_transport *o = arg;
    return listeners_adopt(o->listeners, port,
                           &(struct http_peer){.address = address, .called_back = true, .conn = c});
}

static void on_outbound_members(void *arg, unsigned count)
{
    (void)arg;
    pause_share_address(count);
}

/* Choose the random number that lets peers distinguish this server from a clone of its machine
 * (peers_options.instance). Return 0 if the server listens on a specific IP address, because it
 * then cannot start on a clone. An outbound member always has a number. */
static uint64_t choose_instance(const struct peer_transport *o)
{
    const struct conf_urls *urls = &o->conf->listen_peer_urls;
    bool starts_anywhere =
        urls->n > 0 && !conf_url_is_socket(urls->v) && strcmp(urls->v->host, "0.0.0.0") == 0;
    bool is_outbound = outbound_in_list(slice_str(o->id->address));
    return is_outbound || (*o->conf->pki && starts_anywhere)
               ? rng_u64(io_loop_env(o->loop)->rng) | 1
               : 0;
}

void peer_transport_open(struct peer_transport *o)
{
    static const struct peers_images images = {image_open, image_read, image_close, image_verify};
    datadir_sweep(o->dir, io_loop_env(o->loop)->disk);
    o->peers = peers_new(&(struct peers_options){.loop = o->loop,
                                                 .member = o->member,
                                                 .cluster = o->id->cluster_id,
                                                 .self = o->id->member_id,
                                                 .name = o->conf->name,
                                                 .urls = o->id->address,
                                                 .tls = o->tls,
                                                 .tls_only = conf_peers_need_certificates(o->conf),
                                                 .identity = identity_kind(o->conf),
                                                 .keys = o->dir->keys,
                                                 .sources = o->dir->sources,
                                                 .through_ssh = *o->conf->ssh_url || o->has_route,
                                                 .contacts = o->dir->contacts,
                                                 .first_contacts = buf_slice(&o->first_contacts),
                                                 .serve_call_back = serve_call_back,
                                                 .on_outbound_members = on_outbound_members,
                                                 .instance = choose_instance(o),
                                                 .has_started = o->has_started,
                                                 .spool = o->dir->spool,
                                                 .rate = o->conf->snapshot_send_rate,
                                                 .storage = o->storage,
                                                 .images = &images,
                                                 .repairs = o->repairs,
                                                 .arg = o,
                                                 .adopt = adopt,
                                                 .on_state = on_state,
                                                 .on_removed = on_removed,
                                                 .on_stop = on_stop,
                                                 .on_foreign = on_foreign});
    buf_fini(&o->first_contacts);
}
