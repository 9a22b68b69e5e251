/* host_list - the settings for the SSH hosts of a cluster that manages its own host keys.
 *
 * If the URL has %h and its `hostkey` is an absolute path, that file lists each host's port and
 * key, as "NAME KEY" or "[NAME]:PORT KEY". The user then logs in only with a certificate. */
#ifndef MOAT_SSH_CLIENT_HOST_LIST_H
#define MOAT_SSH_CLIENT_HOST_LIST_H

#include "ssh/client/url.h"

bool host_list_is_named(const struct tunnel_url *url);

struct host_list_facts {
    uint64_t stamp;        /* changes whenever the host's entry or the user's certificate does */
    bool has_this_machine; /* one of the listed hosts is an address of this machine */
};

/* Like tunnel_url_resolve_host. If the host is not listed, (*out)->pinned_host_key is NULL. */
MUST_USE enum rc host_list_resolve(const struct tunnel_url *url, const char *name,
                                   struct arena *arena, struct sshconf_host **out,
                                   struct host_list_facts *facts, struct err *err);

#endif
