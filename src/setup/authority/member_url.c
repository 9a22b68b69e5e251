#include "setup/authority/member_url.h"

#include "core/base/ip.h"
#include "core/base/text.h"
#include "core/text/host_url.h"
#include "pki/ca/names.h"

bool member_url_is_one_host(const char *host)
{
    if (ip_is_address(host))
        return !ip_is_same_host(host, "0.0.0.0") && !ip_is_same_host(host, "::");
    return names_is_domain(host) && *host != '*';
}

enum rc member_url_parse(const char *url, struct address *out, struct err *err)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct host_url parsed;
    char address[ADDRESS_TEXT_MAX];
    char quoted[TEXT_QUOTED_MAX];
    if (host_url_parse(url, &arena, &parsed, NULL) != RC_OK || parsed.addr.is_path ||
        parsed.addr.port == 0 || !slice_has_prefix(slice_str(url), SLICE_LIT("https://")) ||
        strcmp(url + strlen("https://"), address_format(&parsed.addr, address)) != 0 ||
        !member_url_is_one_host(parsed.addr.name))
        return err_set(err, RC_INVALID,
                       "%s is not a valid URL for a member: use https://HOST:PORT, with the IP "
                       "address or DNS name of one machine",
                       text_quote(slice_str(url), quoted));
    *out = parsed.addr;
    return RC_OK;
}
