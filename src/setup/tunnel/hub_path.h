/* hub_path - how a device reaches its hub: an address, and perhaps a proxy. The hub's host key is
 * pinned under an alias, so the path can change without the key. Private to this folder. */
#ifndef MOAT_SETUP_TUNNEL_HUB_PATH_H
#define MOAT_SETUP_TUNNEL_HUB_PATH_H

#include "setup/command/setup.h"
#include "setup/tunnel/token.h"

/* In a tunnel's configuration, this host is always the hub. No tunnel has a dot in its name. */
#define HUB_PATH_HOST  "hub.jump"
#define HUB_PATH_ALIAS "moat-hub" /* in known_hosts */

/* Convert HOST[:PORT] to a canonical HOST:PORT. `port` is the default. */
MUST_USE enum rc hub_path_parse_address(struct setup *s, const char *given, unsigned port,
                                        const char **out);
/* Return true if `proxy` is "", or a proxy's URL that can be written in ssh_config. */
bool hub_path_proxy_is_valid(const char *proxy);
/* Apply --address, HTTPS_PROXY and NO_PROXY to t->hub.address and t->proxy. */
MUST_USE enum rc hub_path_choose(struct setup *s, struct tunnel_token *t);
/* Set t->hub.address and t->proxy from a tunnel's configuration file, if that file is valid. */
void hub_path_read_config(struct setup *s, const char *path, struct tunnel_token *t);

/* Return the hub path as lines of ssh_config, and the known_hosts file for those lines. */
const char *hub_path_config(struct setup *s, const struct tunnel_token *t);
const char *hub_path_known_hosts(struct setup *s, const struct tunnel_token *t);

#endif
