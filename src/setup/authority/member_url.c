#include "setup/authority/member_url.h"

#include "core/base/fnv.h"
#include "core/base/ip.h"
#include "core/base/text.h"
#include "core/text/host_url.h"
#include "core/text/outbound.h"
#include "pki/ca/names.h"

#include <ctype.h>

#define LABEL_STEM_MAX 54 /* leaves room for a hash in the 63 bytes of a DNS label */

bool member_url_is_one_host(const char *host)
{
    if (ip_is_address(host))
        return !ip_is_same_host(host, "0.0.0.0") && !ip_is_same_host(host, "::");
    return names_is_domain(host) && *host != '*';
}

bool member_url_is_loopback(const char *host)
{
    return ip_is_same_host(host, "localhost") || ip_is_same_host(host, "127.0.0.1") ||
           ip_is_same_host(host, "::1");
}

bool member_url_is_reserved(const char *host)
{
    struct slice name = slice_str(host);
    name.n -= slice_has_suffix(name, SLICE_LIT("."));
    return outbound_is_host(name) || slice_eq_fold(name, slice_str(&OUTBOUND_SUFFIX[1])) ||
           slice_eq_fold(name, SLICE_LIT("invalid"));
}

/* The result has a single label, because an issuer also covers the subdomains of its host. A name
 * that is no label in lower case gets a hash, which keeps "db.1" and "db_1" apart. */
const char *member_url_outbound_host(const char *name, struct arena *arena)
{
    char *label = arena_string(arena, slice_str(name));
    for (char *at = label; *at; at++)
        *at = isalnum((unsigned char)*at) ? (char)tolower((unsigned char)*at) : '-';
    if (strcmp(label, name) == 0 && !slice_has_suffix(slice_str(label), SLICE_LIT("-")))
        return arena_printf(arena, "%s" OUTBOUND_SUFFIX, label);
    return arena_printf(arena, "%.*s-%08x" OUTBOUND_SUFFIX, LABEL_STEM_MAX, label,
                        (uint32_t)fnv_hash(FNV_SEED, slice_str(name)));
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
