/* follow - the privileged helper's tracking of the configuration and of accounts: it polls their
 * files and sends changes to the hub. Private to this folder.
 *
 * A poll costs one stat(2) per file, however many sessions depend on the file. Unlike inotify,
 * polling follows symbolic links and replaced directories, and uses no limited kernel resource. A
 * file is read only after it has stopped changing, so that a half-written file disconnects nobody.
 *
 * An account is read and its keys are parsed on a thread, with one task at a time per account.
 * Requests for that account wait in the meantime; requests for other accounts do not. Polling paths
 * that have wildcards or symbolic links also runs as a task. */
#ifndef MOAT_SSH_PRIVSEP_FOLLOW_H
#define MOAT_SSH_PRIVSEP_FOLLOW_H

#include "ssh/privsep/account_files.h"
#include "ssh/privsep/lockout.h"
#include "ssh/privsep/message.h"
#include "ssh/privsep/monitor.h"
#include "ssh/privsep/task.h"

/* maximum number of waiting lookups per account; socket requests have a separate, equal limit */
#define FOLLOW_WAITING_MAX 4096u
/* maximum number of tracked accounts, including names still being looked up */
#define FOLLOW_ACCOUNTS_MAX 65536u

/* A request from the hub that may have to wait until its account has been read. */
struct follow_request {
    struct list link;
    struct message message;
    uint64_t number;              /* sequence number among all requests, starting at 1 */
    struct monitor_socket socket; /* for a bind or connect; points into `message` */
    uint64_t serial; /* identifies a bind request, so that the hub can cancel or undo it */
    struct err err;
};

struct follow {
    const struct monitor_options *opt;
    int socket;                    /* the connection to the hub, on which changes are sent */
    struct sshconf_server *server; /* the last valid configuration; NULL if there has been none */
    struct tracked_files files;
    struct list accounts, to_poll, to_send;
    struct list to_answer; /* accounts that have ready requests, served round-robin */
    size_t n_accounts;
    struct tasks tasks;
    struct lockout lockout;
    uint64_t polls;
};

void follow_request_free(struct follow_request *request);

/* Read the configuration and the policy. The privileged helper reads the files from disk, and the
 * hub reads the copies that the helper sent. */
MUST_USE enum rc follow_read_config(const struct monitor_options *opt, struct sshconf_files *files,
                                    struct monitor_config *out, struct err *err);

void follow_init(struct follow *f, const struct monitor_options *opt, int socket);
/* Free all accounts and waiting requests. If a worker thread is stuck, nothing is freed and the
 * process must exit. */
void follow_fini(struct follow *f);
void follow_reload(struct follow *f);
void follow_poll(struct follow *f); /* Call this every MONITOR_POLL_MS. */
/* Do a small part of the pending work. Returns true if more work remains. */
bool follow_step(struct follow *f);

/* Return a deferred request that can now be answered, or NULL. The caller answers and frees it. */
struct follow_request *follow_take_ready(struct follow *f);

/* Queue an account lookup. The request becomes ready once the account has been read and any changes
 * have been sent to the hub. Returns false if too many requests are waiting; request->err is then
 * set and the caller keeps the request. */
bool follow_look_up(struct follow *f, const char *name, struct follow_request *request);
void follow_forget(struct follow *f, const char *name);

/* Return true if a Unix socket request must wait because it is not known yet whether any key of the
 * account may forward. The request becomes ready once that is known; request->err is set if no key
 * may forward. Returns false with request->err set if too many requests are waiting. */
bool follow_defers(struct follow *f, struct follow_request *request);
/* Make the waiting bind request with this serial number fail. */
void follow_cancel(struct follow *f, uint64_t serial);
/* Once a socket request is ready, return its account if sshd_config allows the socket, and
 * otherwise NULL. The result is valid until the next call. */
const struct permit_account *follow_account(const struct follow *f,
                                            const struct monitor_socket *asked,
                                            enum sshconf_permit_use use, struct err *err);

#endif
