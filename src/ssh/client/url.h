/* url - an SSH host and the servers behind it, as mgmt's flags name them: --ssh-url, --ssh-hostkey,
 * --ssh-id and --seeds. */
#ifndef MOAT_SSH_CLIENT_URL_H
#define MOAT_SSH_CLIENT_URL_H

#include "core/text/host_url.h"
#include "ssh/config/client.h"

struct tunnel_url {      /* NULL or "": not given */
    const char *url;     /* [ssh://][user@]host[:port][?hostkey=KEY]; root and 22 by default */
    const char *hostkey; /* wins over the URL's; with neither, known_hosts decides */
    const char *id;      /* a private key's file; else the agent's, and each id_* with a .pub */
};

/* What is written there, without defaults. *hostkey: the one that counts, or NULL. */
MUST_USE enum rc tunnel_url_parse(const struct tunnel_url *url, struct arena *arena,
                                  struct host_url *out, const char **hostkey, struct err *err);

/* The settings for that host, in the arena. `more` has further options and the file to read (its
 * destination is not looked at); without it, or a file in it, no ssh_config is read. An unknown
 * host is refused unless an option says otherwise. */
MUST_USE enum rc tunnel_url_resolve(const struct tunnel_url *url, const struct sshconf_query *more,
                                    struct arena *arena, struct sshconf_host **out,
                                    struct err *err);

struct tunnel_seed {
    struct ssh_place place; /* as the SSH host sees it */
    bool tls;
};

/* One of --seeds: [http[s]://]host[:port], 2379 by default, or unix[s]://path. */
MUST_USE enum rc tunnel_seed_parse(const char *text, struct tunnel_seed *out, struct err *err);
/* The same, written as an endpoint with its port, in the arena. */
MUST_USE enum rc tunnel_seed_url(const char *text, struct arena *arena, const char **out,
                                 struct err *err);

#endif
