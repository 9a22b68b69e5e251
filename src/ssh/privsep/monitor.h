/* monitor - the process that keeps the rights which the hub was started with, and has no network.
 *
 * It reads files and handles Unix sockets for the hub, and trusts it with nothing: which files it
 * reads follows from the configuration alone, and it acts for an account with that account's
 * rights. Started by another user than root, it knows only that user's account.
 *
 * A hub starts in this order: go into the background, if it does; monitor_open; signer_open;
 * sandbox_prepare; make a loop without workers; attach both; bind, and open its own files;
 * privileges_drop; sandbox_hub. */
#ifndef MOAT_SSH_PRIVSEP_MONITOR_H
#define MOAT_SSH_PRIVSEP_MONITOR_H

#include "ssh/policy/account.h"
#include "ssh/policy/policy.h"
#include "ssh/privsep/call.h"

#define MONITOR_POLL_MS     150u   /* how often it looks whether a file has changed */
#define MONITOR_SOCKETS_MAX 16384u /* that are bound at a time */

struct io_loop;
struct monitor;

struct monitor_options { /* what it points to must live as long as the keeper */
    struct sshconf_server_args args;
    const char *policy;  /* NULL: none */
    const char *control; /* the hub's socket, which no client may reach; NULL: none */
};

struct monitor_config { /* whoever is given it frees both */
    struct sshconf_server *server;
    struct permit_policy policy;
};

/* A call of `config` is followed by one of `account` for each account, as soon as that account has
 * been read. An account's files always fit the last good configuration before them. */
struct monitor_events {
    /* NULL: the files have changed, but are bad, and err says how. The old ones stay in force. */
    void (*config)(void *arg, struct monitor_config *config, const struct err *err);
    /* account NULL: it is gone, and forgotten. Else the callee may move both away, leaving {0}.
     * files replays those of permit_account_read, both kinds. */
    void (*account)(void *arg, const char *name, struct permit_account *account,
                    struct sshconf_files *files);
    void (*lost)(void *arg); /* the process has ended, and the hub must */
    /* Some time after `config`, if nobody can log in with it (ssh/policy/lockout.h). */
    void (*lockout)(void *arg, struct slice line);
};

/* Fork it, and wait until it has read the configuration. */
MUST_USE enum rc monitor_open(const struct monitor_options *opt, struct monitor_config *config,
                              struct monitor **out, struct err *err);
void monitor_attach(struct monitor *k, struct io_loop *loop, const struct monitor_events *events,
                    void *arg);
/* Before the loop is freed; open calls get no answer. Here, and when the hub dies, the keeper
 * removes the sockets that it has bound, the control socket if nobody listens there any more, and
 * PidFile if it names the hub. */
void monitor_close(struct monitor *k);

/* For SIGHUP: news follow, even if nothing has changed. */
void monitor_reload(struct monitor *k);

/* err->rc is RC_OK, or err has a sentence. fd is the callee's, and does not block; -1: none. */
typedef void monitor_done(void *arg, int fd, const struct err *err);

/* For each login: look at the account and its files now, and follow them until monitor_forget. If
 * it was not followed, or has changed, news come before the answer. RC_NOT_FOUND. */
struct monitor_call *monitor_look_up(struct monitor *k, const char *name, monitor_done *done,
                                     void *arg);
void monitor_forget(struct monitor *k, const char *name);

struct monitor_socket {
    const char *account; /* one that is followed */
    const char *path;    /* absolute, without "..", and through no symbolic link */
    uint32_t mask;       /* for binding: StreamLocalBindMask */
    bool unlink; /* StreamLocalBindUnlink: replace another program's socket even if it is alive */
    /* Its addresses and port count: the keeper acts only for an account in which some key may log
     * in and forward, and only where sshd_config allows that from there. {0}: no Match on them
     * applies. */
    struct sshconf_connection from;
};

/* A socket that listens. A stale one is replaced. RC_ADDR_IN_USE, RC_PERMISSION … */
struct monitor_call *monitor_bind(struct monitor *k, const struct monitor_socket *s,
                                  monitor_done *done, void *arg);
/* Remove what monitor_bind has made, if it is still there. */
void monitor_unbind(struct monitor *k, const char *path);
/* A connection. The control socket and (but for args.strict) those of monitor_bind are not found,
 * under whichever name. RC_PERMISSION: the path or the file's mode forbids it. */
struct monitor_call *monitor_connect(struct monitor *k, const struct monitor_socket *s,
                                     monitor_done *done, void *arg);

#endif
