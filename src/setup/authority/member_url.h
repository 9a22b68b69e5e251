/* member_url - the hosts and URLs that a member's certificates may name. */
#ifndef MOAT_SETUP_AUTHORITY_MEMBER_URL_H
#define MOAT_SETUP_AUTHORITY_MEMBER_URL_H

#include "core/base/err.h"
#include "core/text/address.h"

bool member_url_is_one_host(const char *host); /* a DNS name or IP address, but no wildcard */
/* Parse "https://HOST:PORT". */
MUST_USE enum rc member_url_parse(const char *url, struct address *out, struct err *err);

#endif
