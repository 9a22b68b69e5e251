/* url - parses the flags that name an SSH host and the servers behind it, in the syntax of the mgmt
 * tool: --ssh-url, --ssh-hostkey, --ssh-id and --seeds. */
#ifndef MOAT_SSH_CLIENT_URL_H
#define MOAT_SSH_CLIENT_URL_H

#include "core/text/host_url.h"
#include "ssh/config/client.h"

/* Instead of hostkey=, a URL without %h can have this parameter, with the value of ProxyURL. */
#define TUNNEL_URL_PROXY "proxy="

struct tunnel_url {      /* A field that was not given is NULL or "". */
    const char *url;     /* [ssh://][user@]host[:port][?hostkey=KEY]; defaults: root, port 22 */
    const char *hostkey; /* overrides the URL's hostkey; if neither is set, known_hosts is used */
    /* a private key file; the default is the agent and each ~/.ssh/id_* with a .pub file */
    const char *id;
    const char *host;    /* replaces %h in tunnel_url_resolve */
    const char *cert;    /* with a list of hosts: the certificate, if it is not ID-cert.pub */
    bool ignores_config; /* with %h: no ssh_config is read */
};

/* Copy the URL, except for `host`, with its strings in the arena; NULL becomes "". */
struct tunnel_url tunnel_url_copy(const struct tunnel_url *url, struct arena *arena);

/* Parse the URL without applying defaults. A host with %h is left as it is. *hostkey is set to the
 * pinned host key in effect, or NULL. */
MUST_USE enum rc tunnel_url_parse(const struct tunnel_url *url, struct arena *arena,
                                  struct host_url *out, const char **hostkey, struct err *err);

/* Resolve the ssh_config settings for the URL's host, and allocate the result in the arena. The
 * optional query `more` supplies further options and the ssh_config file; its destination is
 * ignored. No ssh_config is read unless `more` names one. An unknown host key is rejected unless an
 * option allows it. A URL with %h needs url->host. */
MUST_USE enum rc tunnel_url_resolve(const struct tunnel_url *url, const struct sshconf_query *more,
                                    struct arena *arena, struct sshconf_host **out,
                                    struct err *err);

/* Resolve the settings for one SSH host of a URL with %h; `name` is the expanded host. The user's
 * and the system's ssh_config are read, and supply what the URL leaves open. This may block, and
 * may run on any thread. `batch` disables prompts, also for jump hosts. */
MUST_USE enum rc tunnel_url_resolve_host(const struct tunnel_url *url, const char *name, bool batch,
                                         struct arena *arena, struct sshconf_host **out,
                                         struct err *err);

struct tunnel_seed {
    struct address addr; /* the etcd server's address, as seen from the SSH host */
    bool tls;
};

/* Parse one entry of --seeds: [http[s]://]host[:port] with default port 2379, or unix[s]://path. */
MUST_USE enum rc tunnel_seed_parse(const char *text, struct tunnel_seed *out, struct err *err);
/* Convert one entry of --seeds to an endpoint URL with an explicit port, allocated in the arena. */
MUST_USE enum rc tunnel_seed_url(const char *text, struct arena *arena, const char **out,
                                 struct err *err);

/* Make the file at path the only identity that is offered to the host. */
void tunnel_use_identity(struct sshconf_host *host, const char *path, struct arena *arena);

#endif
