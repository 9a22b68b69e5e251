/* follow - the configuration and the accounts as the keeper has last told them to the hub. Only for
 * this folder.
 *
 * A look costs one stat(2) for each file, however many sessions depend on it. Unlike inotify, that
 * also sees through symbolic links and directories that are replaced, and uses up no limit. A file
 * is read once it has come to rest, so that nobody is thrown out for one that is half written. */
#ifndef MOAT_KEEPER_FOLLOW_H
#define MOAT_KEEPER_FOLLOW_H

#include "base/list.h"
#include "keeper/keeper.h"

struct follow_files {
    struct sshconf_files read;
    uint64_t stamp;  /* of what stat said at the last look */
    unsigned unrest; /* looks in a row at which that had changed */
};

struct follow {
    const struct keeper_options *opt;
    struct sshconf_server *server; /* the last good one; NULL: there was none */
    struct follow_files files;
    struct list accounts;
    uint64_t looks;
    bool has_paused; /* since the last look */
    struct buf news; /* the body of a MESSAGE_NEWS; to be sent and emptied after each call */
};

/* What both processes do, one with the disk and the other with its record. */
MUST_USE enum rc follow_read_config(const struct keeper_options *opt, struct sshconf_files *files,
                                    struct keeper_config *out, struct err *err);

void follow_init(struct follow *f, const struct keeper_options *opt);
void follow_fini(struct follow *f);
void follow_reload(struct follow *f);
void follow_look(struct follow *f); /* every KEEPER_LOOK_MS */

void follow_look_up(struct follow *f, const char *name, struct err *err);
void follow_forget(struct follow *f, const char *name);
/* The account, if the keeper may act for it; good until the next call. Else NULL. */
const struct permit_account *follow_account(struct follow *f, const struct keeper_socket *asked,
                                            struct err *err);

#endif
