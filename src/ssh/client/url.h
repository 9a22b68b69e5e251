/* url - parses the flags that name an SSH host and the etcd servers reached through it: --ssh-url,
 * --ssh-hostkey, --ssh-id and --seeds. The flags have the same syntax as in the mgmt tool. */
#ifndef MOAT_SSH_CLIENT_URL_H
#define MOAT_SSH_CLIENT_URL_H

#include "core/text/host_url.h"
#include "ssh/config/client.h"

struct tunnel_url {      /* a field is NULL or "" if its flag was not given */
    const char *url;     /* [ssh://][user@]host[:port][?hostkey=KEY]; defaults: root, port 22 */
    const char *hostkey; /* overrides the URL's hostkey; with neither, known_hosts is used */
    const char *id;      /* private key file; default: the agent's keys and each id_* with a .pub */
};

/* Parse and validate the flags without applying defaults. *hostkey is set to the pinned host key,
 * or to NULL if there is none. */
MUST_USE enum rc tunnel_url_parse(const struct tunnel_url *url, struct arena *arena,
                                  struct host_url *out, const char **hostkey, struct err *err);

/* Build the SSH settings for the host in the arena. `more` is optional and supplies further options
 * and an ssh_config file; its destination is ignored. No ssh_config is read unless `more` names
 * one. A host with an unknown key is rejected unless an option allows it. */
MUST_USE enum rc tunnel_url_resolve(const struct tunnel_url *url, const struct sshconf_query *more,
                                    struct arena *arena, struct sshconf_host **out,
                                    struct err *err);

struct tunnel_seed {
    struct address addr; /* the server's address, as seen from the SSH host */
    bool tls;
};

/* Parse one element of --seeds: [http[s]://]host[:port] or unix[s]://path. The default port is
 * 2379. */
MUST_USE enum rc tunnel_seed_parse(const char *text, struct tunnel_seed *out, struct err *err);
/* Parse one element of --seeds, and return it in the arena as an endpoint with an explicit port. */
MUST_USE enum rc tunnel_seed_url(const char *text, struct arena *arena, const char **out,
                                 struct err *err);

#endif
