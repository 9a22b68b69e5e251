/* sender_dial - chooses the address of the sender's next connection, and dials it. */
#include "server/peer/sender_inner.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/text/outbound.h"
#include "core/text/url_split.h"
#include "server/peer/call_back_stream.h"

#include <stdio.h>

static bool is_forbidden(const struct sender *o)
{
    return o->peers->opt.tls_only && !conf_url_is_tls(sender_url(o));
}

const char *sender_choose_url(struct sender *o)
{
    for (size_t i = 1; i < o->urls.n && is_forbidden(o); i++)
        o->next++;
    if (is_forbidden(o))
        return "the peer URL does not use TLS, but this member requires peer certificates: give "
               "that member an https URL with `moat ctl member update`, or remove it";
    if (conf_url_is_tls(sender_url(o)) && !o->peers->opt.tls)
        return "the peer URL is https, but this member has no peer TLS configuration: set "
               "--peer-cert-file, --peer-key-file and --peer-trusted-ca-file";
    return NULL;
}

static bool is_outbound(const struct conf_url *url)
{
    return outbound_is_host(slice_str(url->host));
}

/* Return the address to dial instead of the URL's host, or NULL. Sets o->guessing. */
static const char *choose_address(struct sender *o, const struct conf_url *url)
{
    struct peers *p = o->peers;
    if (is_outbound(url)) {
        const char *lan = lan_choose(p, o->id, !o->snapshot_send);
        o->guessing = lan && lan_is_between_sites(p, o->id);
        return lan;
    }
    const char *source = p->opt.through_ssh ? NULL : peers_source(p, o->id);
    o->guessing = !o->guessing && source && !conf_url_is_socket(url) && !ip_is_address(url->host);
    return o->guessing ? source : NULL;
}

static struct io_dial_options target_of(const struct sender *o, char port[8])
{
    const struct conf_url *url = sender_url(o);
    snprintf(port, 8, "%u", url->port);
    return (struct io_dial_options){.path = conf_url_is_socket(url) ? url->path : NULL,
                                    .host = url->host,
                                    .address = *o->via ? o->via : NULL,
                                    .port = port};
}

void sender_dial(struct sender *o, struct io_dial_options callbacks)
{
    char port[8];
    const char *address = choose_address(o, sender_url(o));
    snprintf(o->via, sizeof(o->via), "%s", address ? address : "");
    if (!address && is_outbound(sender_url(o)) && lan_is_between_sites(o->peers, o->id)) {
        o->next++; /* a member that is becoming reachable has a second URL */
        o->guessing = false;
        snprintf(o->last_error, sizeof(o->last_error),
                 "both members are outbound members, and share no LAN");
        sender_start_timer(o, SENDER_BACKOFF_MS_MAX);
        return;
    }
    o->state = SENDER_CONNECTING;
    o->explained = false;
    o->trust = TRUST_PENDING;
    struct io_dial_options opt = target_of(o, port);
    opt.timeout_ms = o->guessing && !is_outbound(sender_url(o)) ? SENDER_SOURCE_MS : SENDER_DIAL_MS;
    opt.stall_ms = SENDER_SILENT_MS;
    opt.arg = o;
    opt.on_connect = callbacks.on_connect;
    opt.on_fail = callbacks.on_fail;
    o->dial = io_dial(o->peers->opt.loop, &opt);
}

void sender_report_lan(struct sender *o, enum lan_result result)
{
    if (*o->via && is_outbound(sender_url(o)))
        lan_report(o->peers, o->id, result);
}

/* The new connection goes where this one went. A member that has itself called back is not dialed,
 * because the two members would otherwise ask each other without end. */
enum rc sender_call_back(struct sender *o, struct slice request)
{
    char port[8];
    if (!o->peers->is_outbound || (is_outbound(sender_url(o)) && !*o->via))
        return RC_OK;
    return call_back_stream_open(o->peers, o->id, target_of(o, port), request);
}

void sender_stop_dialling(struct sender *o)
{
    if (!o->dial)
        return;
    io_dial_cancel(o->dial);
    o->dial = NULL;
    o->state = SENDER_BACKOFF;
}

/* Log the address that the host name resolved to, if it has changed. The message uses etcd's
 * wording. */
void sender_log_address(struct sender *o, const struct conf_url *url, struct slice address)
{
    if (conf_url_is_socket(url) || ip_is_address(url->host) || is_outbound(url) ||
        slice_eq(address, slice_str(o->address)))
        return;
    snprintf(o->address, sizeof(o->address), "%.*s", (int)address.n, (const char *)address.p);
    AUTO(mem_free_at)
    char *line = mem_printf("resolving %s:%u to %s", url->host, url->port, o->address);
    log_info(o->peers->env->log, line, "remote-peer-id", HEX64(o->id));
}

static bool are_same(const struct conf_urls *a, const struct conf_urls *b)
{
    bool same = a->n == b->n;
    for (size_t i = 0; same && i < a->n; i++)
        same = strcmp(a->v[i].text, b->v[i].text) == 0;
    return same;
}

void sender_set_urls(struct sender *o, const char *urls)
{
    struct err err = {0};
    struct conf_urls next = {0};
    sender_review_identity(o);
    if (conf_urls_parse(slice_str(urls), &next, &err) != RC_OK)
        return; /* not expected: the URLs were validated when the member was added */
    bool moved = !are_same(&o->urls, &next);
    if (moved)
        sender_stop_dialling(o);
    conf_urls_fini(&o->urls);
    o->urls = next;
    /* Retry at once, unless the peer's key was rejected and its URLs are unchanged. Every check of
     * a rejected key leads to another call of this function, so the sender would otherwise retry
     * without any pause. */
    if (o->state == SENDER_BACKOFF && (moved || o->trust != TRUST_DENIED))
        sender_start_timer(o, 0);
}

void sender_follow(struct sender *o, bool moved)
{
    const char *old = peers_source(o->peers, o->id);
    struct slice dialled = url_split_host(slice_str(o->address)).name;
    if (o->dial && !ip_is_address(sender_url(o)->host) && (moved || !o->guessing))
        sender_stop_dialling(o);
    if (o->state == SENDER_BACKOFF) {
        o->guessing = false;
        sender_start_timer(o, 0);
    } else if (!o->dial && moved && old && slice_is(dialled, old)) {
        /* The connection goes to the peer's old IP address. Close it, because the old machine may
         * have disappeared without closing it. */
        sender_hang_up(o);
    }
}

void sender_note_return(struct sender *o, uint64_t instance)
{
    const uint64_t age_ns = env_now_ns(o->peers->env) - o->created_ns;
    const bool restarted =
        (!instance || instance != o->hello_instance) &&
        (o->has_sent_hello || age_ns >= (uint64_t)SENDER_FIRST_HELLO_MS * NS_PER_MS);
    o->hello_instance = instance ? instance : o->hello_instance;
    o->has_sent_hello = true;
    if (o->state == SENDER_ACTIVE)
        return;
    for (size_t i = 0; i < o->urls.n; i++)
        if (!conf_url_is_socket(&o->urls.v[i]))
            io_dial_note_return(o->peers->opt.loop, o->urls.v[i].host, restarted);
}

void sender_reconnect(struct sender *o)
{
    sender_stop_dialling(o);
    if (o->state == SENDER_BACKOFF)
        sender_start_timer(o, 0);
    else
        sender_hang_up(o);
}

void sender_hurry(struct sender *o)
{
    if (o->state == SENDER_BACKOFF)
        sender_start_timer(o, 0);
}

void sender_redial(struct sender *o)
{
    sender_stop_dialling(o);
    sender_hurry(o);
}
