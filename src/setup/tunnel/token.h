/* token - the word that `moat hub invite` and `moat share` print
 * (docs/internals/formats/enrolment.md). It is a temporary SSH key that enrols one permanent key.
 *
 * Anybody can write a token, so a parsed one has only names and addresses that are plain text in
 * paths, units and ssh_config. Its rights only configure the device: the hub has its own copy. */
#ifndef MOAT_SETUP_TUNNEL_TOKEN_H
#define MOAT_SETUP_TUNNEL_TOKEN_H

#include "core/x509/key.h"
#include "ssh/enrol/records.h"

#define TUNNEL_TOKEN_VERSION '2'

struct token_hub {
    const char *address; /* HOST:PORT */
    const char *account;
    const char *key; /* the host key, as TYPE BASE64 */
};

struct tunnel_token { /* No string of a parsed token is NULL. */
    const char *seed; /* the secret, in hexadecimal; "" in a device's stored copy */
    const char *id;   /* only in that copy: identifies the invitation */
    const char *name;
    int64_t expires_s;
    struct token_hub hub;
    int64_t listen;
    bool shares;
    struct texts reach;     /* HOST:PORT */
    const char *inviter;    /* for a guest, the sharing device; otherwise "" */
    struct token_hub inner; /* for a guest, the inviter's own hub, as seen from `hub` */
    int64_t inner_port;     /* only in a sharing device's copy: where its own hub listens */
    const char *cluster;    /* from `moat invite --ssh`: the user's token; never in a copy */
    const char *enrolled;   /* instead of a seed: the fingerprint of the key whose rights changed */
    const char *proxy;      /* the device's ProxyURL, or ""; stored only in its configuration */
    const char *client_dir; /* only in a copy: the client directory that the tunnel belongs to */
};

/* Parse a token as people paste it (setup/mailbox/token.h). Wipe the arena after use. */
MUST_USE enum rc tunnel_token_parse(struct slice text, struct arena *arena,
                                    struct tunnel_token *out, struct err *err);
const char *tunnel_token_text(const struct tunnel_token *t, struct arena *arena);

/* The token's body, which is also the format of a device's copy. */
MUST_USE bool tunnel_token_read_json(struct slice json, struct arena *arena,
                                     struct tunnel_token *out);
void tunnel_token_write_json(const struct tunnel_token *t, struct buf *out);

const char *tunnel_token_new_seed(struct arena *arena);
struct pki_key *tunnel_token_key(const struct tunnel_token *t); /* the caller frees the key */
const char *tunnel_token_public_key(const struct tunnel_token *t, struct arena *arena);

struct address tunnel_address(const char *valid); /* splits an address of a parsed token */
/* Return the lines for known_hosts. The inner hub has the HostKeyAlias INVITER.share. */
const char *tunnel_token_known_hosts(const struct tunnel_token *t, struct arena *arena);
/* Return the default local port for t->reach.v[i]: its own, unless that needs root or is taken by
 * an earlier entry. */
unsigned tunnel_token_local_port(const struct tunnel_token *t, size_t i);

#endif
