/* host_pattern - a host name with ssh_config's tokens, as in --ssh-url 'user@%h'.
 *
 * %h is the host that is being connected to, and %% is a percent sign. The percent sign after an
 * IPv6 address starts a zone, so "fe80::1%host0" contains no token. */
#ifndef MOAT_CORE_TEXT_HOST_PATTERN_H
#define MOAT_CORE_TEXT_HOST_PATTERN_H

#include "core/text/address.h"

/* Return true if the name contains the token %h. */
bool host_pattern_has_host(const char *pattern);
/* Return true if the URL is valid (core/text/host_url.h) and its host contains the token %h. */
bool host_pattern_in_url(const char *url);

/* Replace the tokens. `host` may be untrusted: the result can reach a shell and known_hosts, so
 * `host` must be an IP address or consist of letters, digits, '.', '-' and '_'. Returns RC_INVALID
 * for any other host, an unknown token, or a result that is too long. */
MUST_USE enum rc host_pattern_expand(const char *pattern, const char *host,
                                     char out[ADDRESS_NAME_MAX], struct err *err);

#endif
