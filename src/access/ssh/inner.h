/* The state behind struct access_ssh_rights. Private to this folder. */
#ifndef MOAT_ACCESS_SSH_INNER_H
#define MOAT_ACCESS_SSH_INNER_H

#include "access/ssh/rights.h"
#include "ssh/policy/login.h"
#include "ssh/policy/policy.h"

struct access_ssh_account {
    const char *name;
    const struct access_ssh_key **keys; /* in the order of the model's users */
    size_t n;
};

struct access_ssh_rights {
    const struct access_file *file;
    enum access_ssh_server server;
    struct access_ssh_key *keys;
    size_t keys_n;
    struct access_ssh_account *accounts; /* sorted by name */
    size_t accounts_n;
    struct permit_policy section; /* `hub:`, with the lines of the access file */
    struct buf warnings;          /* of const char * */
    /* The generated files, as the hub's parsers read them. */
    struct sshconf_server *config;
    struct permit_login *logins; /* one for each of `keys` */
    struct permit_policy policy; /* empty for sshd */
    struct buf origins;          /* of unsigned: the access file's line for each line of `policy` */
    const struct permit_rule *
        *grants; /* for each of `keys`, the grants of `policy` that can apply */
    struct arena arena;
};

/* ---- rights.c ---- */

/* ---- generate.c ---- */

#define ACCESS_SSH_SSHD_END "\nMatch all" /* only in the sshd_config for sshd */

/* How the generated files grant a listed address. */
enum access_ssh_means {
    ACCESS_BY_OPTION, /* permitopen or permitlisten */
    ACCESS_BY_GRANT,  /* only the hub's policy can express it */
    ACCESS_RESERVED,  /* not at all: `hub.reserve` forbids it */
    ACCESS_NOT_BY_SSHD,
};

enum access_ssh_means access_ssh_means(const struct access_ssh_rights *r,
                                       const struct access_ssh_key *key,
                                       enum access_forward forward, const struct access_address *p);

/* Each function appends the text of a file, without the line that marks the file as generated. */
void access_ssh_generate_keys(const struct access_ssh_rights *r,
                              const struct access_ssh_account *account, struct buf *out);
/* dir is an absolute path without quotes, backslashes and wildcards. */
void access_ssh_generate_config(const struct access_ssh_rights *r, const char *dir,
                                struct buf *out);

/* ---- hub_policy.c ---- */

/* Parse `hub:` into r->section. */
MUST_USE enum rc access_ssh_read_section(struct access_ssh_rights *r, struct err *err);
/* Append the hub's policy, and to `origins` what r->origins describes. The grants of `hub:` come
 * first, and then those of each key, in the order of r->keys. */
void access_ssh_generate_policy(const struct access_ssh_rights *r, struct buf *out,
                                struct buf *origins);

/* ---- review.c ---- */

void access_ssh_review(struct access_ssh_rights *r); /* fills r->warnings */

/* ---- decide.c ---- */

/* Generate the files, and log in with each key. */
MUST_USE enum rc access_ssh_compile(struct access_ssh_rights *r, struct err *err);

#endif
