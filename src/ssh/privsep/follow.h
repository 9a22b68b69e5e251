/* follow - the configuration and the accounts as the keeper has last told them to the hub. Only for
 * this folder.
 *
 * A look costs one stat(2) for each file, however many sessions depend on it. Unlike inotify, that
 * also sees through symbolic links and directories that are replaced, and uses up no limit. A file
 * is read once it has come to rest, so that nobody is thrown out for one that is half written.
 *
 * An account is read and its keys are parsed on a thread, one task at a time for each account.
 * Requests for that account wait meanwhile; those for other accounts do not. A look at paths with
 * wildcards or symbolic links is a task, too. */
#ifndef MOAT_SSH_PRIVSEP_FOLLOW_H
#define MOAT_SSH_PRIVSEP_FOLLOW_H

#include "ssh/privsep/account_files.h"
#include "ssh/privsep/lockout.h"
#include "ssh/privsep/message.h"
#include "ssh/privsep/monitor.h"
#include "ssh/privsep/task.h"

#define FOLLOW_WAITING_MAX  4096u  /* look-ups of one account, and as many requests for sockets */
#define FOLLOW_ACCOUNTS_MAX 65536u /* also names that are still being looked up */

/* A request of the hub's that may have to wait for its account. */
struct follow_request {
    struct list link;
    struct message message;
    uint64_t number;              /* of all requests, counted from 1 */
    struct monitor_socket socket; /* of a bind or a connect; it points into the message */
    uint64_t serial;              /* of a bind */
    struct err err;
};

struct follow {
    const struct monitor_options *opt;
    int socket;                    /* to the hub, for news */
    struct sshconf_server *server; /* the last good one; NULL: there was none */
    struct tracked_files files;
    struct list accounts, to_poll, to_send;
    struct list to_answer; /* accounts that have ready requests; they take turns */
    size_t n_accounts;
    struct tasks tasks;
    struct lockout lockout;
    uint64_t polls;
};

void follow_request_free(struct follow_request *request);

/* What both processes do, one with the disk and the other with its record. */
MUST_USE enum rc follow_read_config(const struct monitor_options *opt, struct sshconf_files *files,
                                    struct monitor_config *out, struct err *err);

void follow_init(struct follow *f, const struct monitor_options *opt, int socket);
/* Requests that wait are freed. If a task hangs, nothing is: the process must end then. */
void follow_fini(struct follow *f);
void follow_reload(struct follow *f);
void follow_poll(struct follow *f); /* every MONITOR_POLL_MS */
/* Do a small part of what is due. True: there is more. */
bool follow_step(struct follow *f);

/* A request that has waited, for the caller to answer and free; NULL: none is ready. */
struct follow_request *follow_take_ready(struct follow *f);

/* The request is ready once the account has been read, and its news sent. False: too many wait; err
 * is set, and the request stays the caller's. */
bool follow_look_up(struct follow *f, const char *name, struct follow_request *request);
void follow_forget(struct follow *f, const char *name);

/* For a socket: true if it is not known yet that a key of the account may forward. The request is
 * ready once that is settled, with err set if none may. False with err set: too many wait. */
bool follow_defers(struct follow *f, struct follow_request *request);
void follow_cancel(struct follow *f, uint64_t serial); /* a bind that waits will fail */
/* After that: the account, if the settings allow the socket; valid until the next call. Else NULL.
 */
const struct permit_account *follow_account(const struct follow *f,
                                            const struct monitor_socket *asked,
                                            enum sshconf_permit_use use, struct err *err);

#endif
