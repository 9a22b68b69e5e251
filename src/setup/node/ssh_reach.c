#include "setup/node/ssh_reach.h"

#include "core/base/secret.h"
#include "core/os/atomic_file.h"
#include "pki/doctor/dial.h"
#include "setup/connect/connection.h"
#include "setup/mailbox/identity.h"
#include "setup/node/ssh.h"

#define REACH_MS 10000u /* includes the time that a member needs to apply the route */

static enum rc read_identity(struct node *n, struct identity *out)
{
    struct setup *s = n->s;
    const struct route route = node_ssh_route(n);
    AUTO(buf_fini) struct buf cert = {0};
    AUTO(secret_buf_fini) struct buf key = {0};
    account_enter(&n->account);
    enum rc rc =
        atomic_file_read(setup_text(s, "%s/" ROUTE_CERT_FILE, n->places.pki), &cert, &s->err);
    if (rc == RC_OK)
        rc = atomic_file_read(setup_text(s, "%s/key.pem", n->places.pki), &key, &s->err);
    account_leave(&n->account);
    const struct slice parts[] = {buf_slice(&cert), buf_slice(&key),
                                  slice_str(route_hosts_text(&route, &s->arena))};
    return rc == RC_OK ? identity_open(out, parts, &s->err) : rc;
}

static enum rc report_unreachable(struct node *n, struct slice url, const char *why)
{
    return err_set(&n->s->err, RC_TIMEOUT, "cannot reach %.*s through SSH: %s", (int)url.n, url.p,
                   *why ? why : "the member does not answer");
}

enum rc ssh_reach_member(struct node *n, const struct profile *client, struct slice client_url,
                         struct slice peer_url)
{
    AUTO(identity_close) struct identity own = {0};
    AUTO(probe_fini) struct probe seen = {0};
    AUTO(fetch_endpoint_fini) struct fetch_endpoint peer = {0};
    AUTO(connect_close) struct connection c = {.calls.retry = CALLS_RETRY_UNAVAILABLE};
    enum rc rc = read_identity(n, &own);
    const struct connect_settings to = {
        &client_url,
        1,
        {.cacert = client->servers, .cert = client->cert, .key = client->key},
        .ssh = {.url = identity_member_url(&own), .unattended = true, .also_local = true},
        .timeout_ms = REACH_MS};
    if (rc == RC_OK)
        rc = connect_open(&c, &to, &n->s->err);
    if (rc != RC_OK)
        return rc;
    if (calls_run(&c.calls, METHOD_STATUS, &(struct pb_status_request){0}, NULL) != RC_OK)
        return report_unreachable(n, client_url, c.calls.lost.text);
    fetch_endpoint_parse(peer_url, &peer);
    if (peer.tls)
        probe_server(&c.loop, &peer, &(struct probe_options){.host = peer.host, .out = &seen});
    return seen.handshake_done ? RC_OK : report_unreachable(n, peer_url, seen.why);
}
