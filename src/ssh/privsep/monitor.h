/* monitor - the hub's privileged helper (process name moat-keeper). It keeps the privileges that
 * the hub was started with, and has no network access.
 *
 * The monitor reads files, records enrolled keys and opens Unix sockets for the hub, but does not
 * trust the hub. The configuration alone determines which files it reads, and it acts for an
 * account with that account's permissions. If it was not started by root, it knows only the
 * starting user's account.
 *
 * A hub starts in this order: daemonize (optional); monitor_open; signer_open; sandbox_prepare;
 * create a loop without worker threads; attach both helpers; bind the listeners and open the hub's
 * own files; privileges_drop; sandbox_hub. */
#ifndef MOAT_SSH_PRIVSEP_MONITOR_H
#define MOAT_SSH_PRIVSEP_MONITOR_H

#include "ssh/policy/account.h"
#include "ssh/policy/policy.h"
#include "ssh/privsep/call.h"

/* interval at which the privileged helper polls files for changes */
#define MONITOR_POLL_MS     150u
#define MONITOR_SOCKETS_MAX 16384u /* limit on Unix sockets bound at the same time */

struct io_loop;
struct monitor;

struct monitor_options { /* Everything that this points to must outlive the privileged helper. */
    struct sshconf_server_args args;
    const char *policy; /* path of the policy file, or NULL */
    /* path of the hub's control socket, which no client may reach; may be NULL */
    const char *control;
};

struct monitor_config { /* The receiver of this struct frees both members. */
    struct sshconf_server *server;
    struct permit_policy policy;
};

/* Callbacks from the privileged helper. After each `config` call, `account` is called for every
 * tracked account as soon as the account has been read. An account's files always correspond to the
 * last valid configuration that was delivered before the files. */
struct monitor_events {
    /* Delivers a new configuration. If `config` is NULL, the changed files are invalid, err says
     * why, and the previous configuration stays in effect. */
    void (*config)(void *arg, struct monitor_config *config, const struct err *err);
    /* Delivers an account and its files. If `account` is NULL, the account was deleted and the
     * privileged helper stops tracking it. Otherwise the callee may move both structs, leaving them
     * zeroed. `files` holds copies of both kinds of files that permit_account_read reads. */
    void (*account)(void *arg, const char *name, struct permit_account *account,
                    struct sshconf_files *files);
    void (*lost)(void *arg); /* The privileged helper has exited, so the hub must exit too. */
    /* Called some time after `config` if that configuration allows no login
     * (ssh/policy/lockout.h). */
    void (*lockout)(void *arg, struct slice line);
};

/* Fork the privileged helper, and wait until it has read the configuration. */
MUST_USE enum rc monitor_open(const struct monitor_options *opt, struct monitor_config *config,
                              struct monitor **out, struct err *err);
void monitor_attach(struct monitor *k, struct io_loop *loop, const struct monitor_events *events,
                    void *arg);
/* Stop the privileged helper. Call this before freeing the loop; pending calls get no reply. The
 * helper cleans up, as it also does when the hub dies: it removes the sockets that it bound, the
 * control socket if nothing listens on it, and PidFile if that file contains the hub's PID. */
void monitor_close(struct monitor *k);

/* Read all files again, for SIGHUP. The events are delivered even if nothing has changed. */
void monitor_reload(struct monitor *k);

/* Receives the result of a monitor call. err->rc is RC_OK on success; otherwise err has a message.
 * `fd` is a non-blocking descriptor that the callee owns, or -1. */
typedef void monitor_done(void *arg, int fd, const struct err *err);

/* Check an account and its files now, and track their changes until monitor_forget. Call this for
 * each login. If the account is new or has changed, the `account` event is delivered before the
 * reply. Fails with RC_NOT_FOUND for an unknown account. */
struct monitor_call *monitor_look_up(struct monitor *k, const char *name, monitor_done *done,
                                     void *arg);
void monitor_forget(struct monitor *k, const char *name);

/* Run enrol_request_execute (ssh/enrol/request.h). Only one such call may be pending. */
void monitor_enrol(struct monitor *k, const char *from, struct slice request, monitor_done *done,
                   void *arg);

struct monitor_socket {
    const char *account; /* must be an account that is tracked (monitor_look_up) */
    const char *path;    /* absolute, without ".." and without symbolic links */
    uint32_t mask;       /* for binding: StreamLocalBindMask */
    bool unlink; /* StreamLocalBindUnlink: replace another program's socket even if it is in use */
    /* The connection's addresses and port. The privileged helper acts only if some key of the
     * account may log in and forward from there, and sshd_config allows the socket. If this is
     * zeroed, no Match on addresses or ports applies. */
    struct sshconf_connection from;
};

/* Create a listening Unix socket, replacing a stale socket file. Errors include RC_ADDR_IN_USE and
 * RC_PERMISSION. */
struct monitor_call *monitor_bind(struct monitor *k, const struct monitor_socket *s,
                                  monitor_done *done, void *arg);
/* Remove the socket file that monitor_bind created, if it still exists. */
void monitor_unbind(struct monitor *k, const char *path);
/* Connect to a Unix socket. The hub's control socket is reported as not found, whatever path leads
 * to it. Unless args.strict is set, the same applies to sockets from monitor_bind. Fails with
 * RC_PERMISSION if the path or the file's mode denies access. */
struct monitor_call *monitor_connect(struct monitor *k, const struct monitor_socket *s,
                                     monitor_done *done, void *arg);

#endif
