#include "setup/tunnel/hub_path.h"

#include "core/base/ip.h"
#include "core/base/text.h"
#include "core/cli/environment.h"
#include "core/text/no_proxy.h"
#include "net/stream/proxy_connect.h"
#include "setup/node/host.h"
#include "ssh/config/client.h"

enum rc hub_path_parse_address(struct setup *s, const char *given, unsigned port, const char **out)
{
    char text[ADDRESS_TEXT_MAX];
    struct address a;
    const char *with_port =
        ip_is_address(given) ? host_and_port(s, given, port) : setup_text(s, "%s:%u", given, port);
    if (!enrol_address_parse(given, &a) && !enrol_address_parse(with_port, &a))
        return err_set(&s->err, RC_INVALID, "invalid --address \"%s\": expected HOST[:PORT]",
                       given);
    address_tidy(&a);
    *out = setup_text(s, "%s", address_format(&a, text));
    return RC_OK;
}

static const char *read_variable(const char *upper, const char *lower)
{
    const char *value = environment_get(text_is_set(environment_get(upper)) ? upper : lower);
    return value ? value : "";
}

bool hub_path_proxy_is_valid(const char *proxy)
{
    return !*proxy || (!strpbrk(proxy, "\"\\") && !text_hidden(slice_str(proxy)) &&
                       proxy_connect_parse(proxy, &(struct proxy_connect_url){0}, NULL) == RC_OK);
}

enum rc hub_path_choose(struct setup *s, struct tunnel_token *t)
{
    const char *proxy = read_variable("HTTPS_PROXY", "https_proxy");
    unsigned port = tunnel_address(t->hub.address).port;
    if (s->options.address &&
        hub_path_parse_address(s, s->options.address, port, &t->hub.address) != RC_OK)
        return s->err.rc;
    struct address a = tunnel_address(t->hub.address);
    if (no_proxy_matches(slice_str(read_variable("NO_PROXY", "no_proxy")), a.name, a.port))
        t->proxy = "";
    else if (*proxy && !host_is_loopback(a.name))
        t->proxy = setup_text(s, "%s%s", strstr(proxy, "://") ? "" : "http://", proxy);
    if (!hub_path_proxy_is_valid(t->proxy))
        return err_set(&s->err, RC_INVALID,
                       "HTTPS_PROXY must have the form http://[USER:PASSWORD@]HOST:PORT; correct "
                       "it, or connect directly with NO_PROXY=%s",
                       a.name);
    return RC_OK;
}

void hub_path_read_config(struct setup *s, const char *path, struct tunnel_token *t)
{
    const struct sshconf_query query = {HUB_PATH_HOST, .file = path, .is_dry = true};
    struct sshconf_host *host;
    if (sshconf_host_resolve(&query, &s->arena, &host, &(struct err){0}) != RC_OK)
        return;
    const char *address = host_and_port(s, host->hostname, host->port);
    if (enrol_address_parse(address, &(struct address){0}))
        t->hub.address = address;
    t->proxy = host->proxy_url ? host->proxy_url : "";
}

static const char *hub_lines(struct setup *s, const struct token_hub *hub, const char *alias)
{
    struct address a = tunnel_address(hub->address);
    return setup_text(s, "HostKeyAlias %s\nHostName %s\nPort %u\nUser %s\n", alias, a.name, a.port,
                      hub->account);
}

const char *hub_path_config(struct setup *s, const struct tunnel_token *t)
{
    const char *text = hub_lines(s, &t->hub, HUB_PATH_ALIAS);
    if (text_is_set(t->inviter))
        text = setup_text(s,
                          "Host " HUB_PATH_HOST "\n%s\nHost * !" HUB_PATH_HOST
                          "\nProxyJump " HUB_PATH_HOST "\n%s",
                          text, hub_lines(s, &t->inner, setup_text(s, "%s.share", t->inviter)));
    if (text_is_set(t->proxy))
        text = setup_text(s, "IgnoreUnknown ProxyURL\nProxyURL \"%s\"\n%s", t->proxy, text);
    return text;
}

const char *hub_path_known_hosts(struct setup *s, const struct tunnel_token *t)
{
    return setup_text(s, HUB_PATH_ALIAS "%s", strchr(tunnel_token_known_hosts(t, &s->arena), ' '));
}
