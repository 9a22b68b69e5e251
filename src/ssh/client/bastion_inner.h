/* bastion_inner - the definitions that the files of the bastion share. Private to this folder.
 *
 * A dial is one outgoing connection attempt (net/io/dial.h). bastion.c receives the event loop's
 * dials and chooses the SSH host for each. bastion_host.c maintains the session to one SSH host.
 * bastion_channel.c opens a dial's channel on that session. */
#ifndef MOAT_SSH_CLIENT_BASTION_INNER_H
#define MOAT_SSH_CLIENT_BASTION_INNER_H

#include "core/base/backoff.h"
#include "core/base/ip.h"
#include "net/io/dial.h"
#include "ssh/client/bastion.h"
#include "ssh/client/host_list.h"
#include "ssh/client/link.h"

#include <pthread.h>

struct bastion_refresh {
    void (*call)(const char *dir); /* refreshes the host list; NULL if it is never refreshed */
    const char *dir;
    pthread_t thread;
    bool running; /* the thread was started and has not been joined yet */
    _Atomic bool finished;
    _Atomic bool ending;         /* the program is exiting and waits for the thread */
    bool failed;                 /* set by the thread */
    unsigned failures;           /* number of consecutive failed refreshes */
    uint64_t grace_ns;           /* the call is not canceled before this time */
    uint64_t allowed_ns, due_ns; /* the earliest and the latest start of the next call */
    struct timer timer;
};

struct bastion {
    struct io_route route;
    struct io_loop *loop;
    struct env *env;
    struct arena arena;
    struct tunnel_url url; /* the strings are in the arena */
    struct host_url parts; /* the parsed URL */
    bool per_host;         /* the URL contains %h */
    bool has_list;         /* the hosts come from a list (ssh/client/host_list.h) */
    bool accepts_unlisted;
    bool is_member;
    bool fails_over;
    bool one_attempt;
    const char *(*avoid)(void *arg, const char *host);
    void *avoid_arg;
    struct bastion_notes notes;
    bool try_names;
    bool unattended;
    bool draining;
    bool noted; /* the user was told that another loopback name is used */
    /* the words of --ssh-command, without the address and the host; empty for the built-in client
     */
    struct sshconf_texts command;
    struct keyring *keyring;
    struct bastion_refresh refresh;
    struct list hosts;
    size_t host_count;
    struct list deferred; /* dials that need no session: they fail, or run the command */
    struct timer soon;    /* handles the deferred dials */
};

/* With %h, the address that the SSH server is asked to connect to: localhost, or the dialed host's
 * own name. */
enum bastion_target { BASTION_LOOPBACK, BASTION_OWN_NAME };

struct bastion_dial {
    struct list item; /* in bastion.deferred or bastion_host.waiting, if waiting */
    struct io_dial_options opt;
    struct address addr;
    char ssh_host[ADDRESS_NAME_MAX];
    struct bastion_host *host; /* NULL for a deferred dial */
    struct direct *opening;
    enum bastion_target target; /* the target that is being tried */
    /* Why the dial is impossible, or why its first target was refused. */
    struct err failure;
};

/* ---- bastion_channel.c ---- */

/* Both of the following functions end the dial and free it. */
void bastion_dial_fail(struct bastion_dial *d, enum rc rc, const char *why);
struct layer *bastion_dial_attach(struct bastion_dial *d);
/* Open the dial's channel. The session to its SSH host must be ready. */
void bastion_dial_open(struct bastion_dial *d);
void bastion_dial_cancel(struct bastion_dial *d);

/* Show a text to the user: in the loop's log, or on standard error if there is no log. */
void bastion_notice(const struct bastion *b, const char *host, const char *text);

/* ---- bastion_host.c ---- */

/* The resolved ssh_config settings of an SSH host. */
struct bastion_settings {
    struct arena arena;
    struct sshconf_host *host;     /* NULL if none were resolved */
    struct host_list_facts listed; /* all zero without a host list */
};

struct bastion_host {
    struct list item;
    struct bastion *bastion;
    char name[ADDRESS_NAME_MAX];
    char address[IP_TEXT_MAX]; /* where to connect (io_dial_options.address), or "" */
    struct bastion_settings settings;
    /* The previous settings. They are kept because a link to a jump host still uses them briefly
     * after the main link has closed. */
    struct bastion_settings previous;
    uint64_t resolved_ns;
    struct lookup *resolving;
    struct link *link;
    struct list waiting; /* dials that wait for the session */
    struct timer soon;   /* handles the waiting dials */
    struct timer idle;
    bool used;          /* a dial arrived since the idle timer was started */
    struct err failure; /* why the last login failed or the last session ended */
    bool rejected;      /* `failure` is permanent until an operator fixes its cause */
    bool fails_dials;   /* until retry_ns, dials get `failure` instead of waiting */
    struct backoff backoff;
    uint64_t retry_ns; /* no login starts before this time */
    enum rc logged_rc; /* the failure that was logged last */
    uint64_t logged_ns;
    /* The ports for which BASTION_OWN_NAME worked last time. There are several because a member has
     * a client port and a peer port. */
    uint16_t own_name_ports[4];
    struct bastion_listed {   /* used only with a host list */
        uint64_t unlisted_ns; /* when the host was first missing from the list, or 0 */
        /* what sshd has answered to the channels of the current session */
        enum { BASTION_UNTRIED, BASTION_PERMITTED, BASTION_PROHIBITED } channels;
    } listed;
};

/* Add an SSH host. With %h, the host resolves its own settings and frees itself once it is idle.
 * Otherwise the caller provides the settings. */
struct bastion_host *bastion_host_new(struct bastion *b, const char *name);
void bastion_host_free(struct bastion_host *h); /* call after the host's link has closed */
/* Queue a dial, which is handled in a later loop iteration. */
void bastion_host_dial(struct bastion_host *h, struct bastion_dial *d);
/* Log in, unless the retry function requires a pause. */
void bastion_host_log_in(struct bastion_host *h);
/* Check at once whether the waiting dials can continue. */
void bastion_host_hurry(struct bastion_host *h);
enum ssh_retry_share bastion_host_share(const struct bastion_host *h);
/* Adapt resolved settings to an unattended program, which cannot prompt and must not block. */
void bastion_settings_unattend(struct sshconf_host *host);
/* Set `err` from a multi-line text, joined into one line. */
enum rc bastion_join_lines(struct err *err, enum rc rc, struct slice lines);

/* ---- bastion_listed.c ---- */

/* Decide whether to log in with newly resolved settings. */
MUST_USE enum rc bastion_listed_admit(struct bastion_host *h, struct sshconf_host *settings,
                                      struct err *err);
/* Explain why a login has failed, with advice for a cluster's machines. */
struct err bastion_listed_explain(const struct bastion_host *h, enum rc rc, const char *why,
                                  struct link_outcome outcome);
/* Record the SSH server's answer to a channel. `prohibited` is the error, or NULL if permitted. */
void bastion_listed_note_channel(struct bastion_host *h, const char *prohibited);
/* Return true if the host's ready session should be replaced. */
bool bastion_listed_needs_login(const struct bastion_host *h);

/* ---- bastion_refresh.c ---- */

void bastion_refresh_init(struct bastion *b, const struct bastion_options *opt);
void bastion_refresh_fini(struct bastion *b);
/* Start a refresh of the host list, unless one ran recently. Returns true if a refresh is running.
 * When it finishes, every host retries its waiting dials. */
bool bastion_refresh_begin(struct bastion *b);
/* Call after a successful login. Starts a refresh if another host is failing, because that host may
 * have been removed from the list. */
void bastion_refresh_note_login(struct bastion *b);

#endif
