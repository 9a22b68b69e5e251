/* init - creates a cluster's CA and first member, and invites the other members. */
#ifndef MOAT_SETUP_NODE_INIT_H
#define MOAT_SETUP_NODE_INIT_H

#include "core/text/fields.h"
#include "setup/command/setup.h"

#define INIT_MEMBERS_MAX 9

struct init_options {
    const char *ca_dir;       /* "" unless given */
    struct texts names;       /* --san */
    const char *recovery_key; /* NULL unless given */
    const char *restores;     /* what --restore and its flags select, or NULL */
    int64_t members;
    int64_t valid_s; /* lifetime of the tokens */
    bool has_members, has_passphrase, adopt, no_wait;
    /* Append the CA's passphrase and a NUL to out, or set s->err. `fresh` means a new CA. */
    enum rc (*read_passphrase)(struct setup *s, bool fresh, struct buf *out);
    /* Fail if an empty store on the default port would take the place of an etcd. */
    enum rc (*check_no_etcd)(struct err *err);
};

/* Run or resume `moat init`, and return the exit status. s has only its options and cli set. */
int init_cluster(const struct setup *s, const struct init_options *opt);

#endif
