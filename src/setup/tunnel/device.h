/* device - the files of a tunnel that `moat join` has set up on this machine.
 *
 * NAME.conf and NAME.known_hosts are ordinary OpenSSH files, and NAME.json is the token without its
 * secret. The tunnel's home directory has its key. That directory belongs to the service's account,
 * so root accesses it only as that account. */
#ifndef MOAT_SETUP_TUNNEL_DEVICE_H
#define MOAT_SETUP_TUNNEL_DEVICE_H

#include "setup/command/account.h"
#include "setup/command/setup.h"
#include "setup/tunnel/token.h"

struct device {
    struct setup *s;
    const char *name;
    bool is_system; /* root's tunnel without --dir */
    struct account account;
    const char *dir, *config, *known_hosts, *record;
    const char *home, *key;
    const char *share;         /* the state directory of the hub that `moat share` runs */
    struct tunnel_token token; /* from `record`, with the hub path of `config` */
    const char *text;          /* of `config`; "" if there is none */
};

/* Find the paths, and read the files. d->token.name is NULL if there is no such tunnel yet. Fails
 * if the name belongs to a tunnel that was set up by hand. */
MUST_USE enum rc device_open(struct setup *s, const char *name, struct device *d);
/* Open the tunnel that --name selects, or else the only one. With `shares`, only tunnels that were
 * invited with --share count. Returns RC_NOT_FOUND, without a message, if there is none. */
MUST_USE enum rc device_choose(struct setup *s, bool shares, struct device *d);

MUST_USE enum rc device_make_dirs(const struct device *d);
/* Read an Ed25519 key in the home directory. */
MUST_USE enum rc device_read_key(const struct device *d, const char *path, struct pki_key **out);
/* Return the configuration for d->token, with these lines of ssh_config for the forwards. NULL
 * keeps the current forwards. */
const char *device_config(const struct device *d, const char *forwards);
/* Write d->token and that configuration. Sets d->s->changed if the configuration has changed. */
MUST_USE enum rc device_write(struct device *d, const char *forwards);
MUST_USE enum rc device_delete(const struct device *d);

#endif
