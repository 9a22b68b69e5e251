/* sshd_refusal - explains that a member's machine is running, but that its SSH port or its sshd
 * refuses the connection. */
#include "core/base/ip.h"
#include "core/text/outbound.h"
#include "doctor/cluster/inner.h"
#include "pki/trust/route.h"
#include "setup/profile/refusals.h"

const char *exam_sshd_error(const struct exam *e, const struct pb_peer_link *link)
{
    const bool is_down = link && !link->connected && !link->between_sites;
    const char *error = e->r->routed && is_down ? say_text(e, link->error) : "";
    return sshd_refusal_of(error) != SSHD_NO_REFUSAL ? error : NULL;
}

/* ---- The advice ---- */

/* Return the members' IP addresses. The endpoints are known even without a member list. */
static const char *say_addresses(const struct exam *e, const char *separator)
{
    const char *all = "";
    for (size_t i = 0; i < e->r->servers_n; i++) {
        const struct slice url = slice_str(e->r->servers[i].url);
        AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
        fetch_endpoint_parse(url, &at);
        if (!at.host || url_is_loopback(url))
            continue;
        const char *unknown = outbound_is_url(url)
                                  ? say(e, "PUBLIC-ADDRESS-OF-%s", say_outbound_name(e, url))
                                  : say(e, "ADDRESS-OF-%s", at.host);
        const char *address = ip_is_address(at.host) ? at.host : say_quoted(e, slice_str(unknown));
        all = say(e, "%s%s%s", all, *all ? separator : "", address);
    }
    return *all ? all : "ADDRESS";
}

static unsigned find_ssh_port(const struct exam *e, const struct survey_member *m)
{
    AUTO(fetch_endpoint_fini) struct fetch_endpoint at = {0};
    struct route_host host;
    if (!e->context->client_dir || m->listed->peer_urls_n == 0)
        return 22;
    const struct route route = route_read(e->context->client_dir, e->texts);
    fetch_endpoint_parse(m->listed->peer_urls[0], &at);
    return at.host && route_find_host(&route, at.host, e->texts, &host) ? host.port : 22;
}

const char *say_admit(const struct exam *e, const struct survey_member *m, const char *error)
{
    const bool is_login = sshd_refusal_of(error) == SSHD_REFUSES_LOGIN;
    const char *addresses = say_addresses(e, " ");
    return say(e,
               "%s  # %s. The cause may be %s. To exempt the members, on each member run `for a in "
               "%s; do ufw prepend allow from $a to any port %u proto tcp; done`, set `ignoreip = "
               "%s` for fail2ban, and `PerSourcePenaltyExemptList %s` for sshd 9.8 or later. Add "
               "the clients' addresses too; see \"Rate limits and bans\" in "
               "docs/howto/members-over-ssh.md",
               say_on_host(e, m, is_login ? "moat join --ssh" : "moat doctor"),
               is_login ? "checks and repairs the setup of sshd"
                        : "checks sshd; log in from another address if this one is refused",
               is_login ? "a rule of sshd or PAM, such as AllowUsers or pam_access; refused logins "
                          "then lead to a ban by fail2ban or to sshd's penalties"
                        : "a firewall's rate limit, a ban by fail2ban, sshd's penalties, or a "
                          "stopped sshd",
               addresses, find_ssh_port(e, m), addresses, say_addresses(e, ","));
}

const char *say_admit_at(const struct exam *e, const char *url, const char *error)
{
    struct slice peer_url = slice_str(url);
    const struct pb_member listed = {.peer_urls = &peer_url, .peer_urls_n = 1};
    return say_admit(e, &(struct survey_member){.listed = &listed}, error);
}
