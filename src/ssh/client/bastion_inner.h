/* bastion_inner - the definitions that the files of the bastion share. Private to this folder.
 *
 * bastion.c is the loop's route and chooses the SSH host for each dial. bastion_host.c keeps the
 * session to one SSH host. bastion_channel.c opens a dial's channel on that session. */
#ifndef MOAT_SSH_CLIENT_BASTION_INNER_H
#define MOAT_SSH_CLIENT_BASTION_INNER_H

#include "core/base/backoff.h"
#include "net/io/dial.h"
#include "ssh/client/bastion.h"
#include "ssh/client/link.h"

#include <pthread.h>

struct bastion_refresh {
    void (*call)(const char *dir); /* NULL if the list is never refreshed */
    const char *dir;
    pthread_t thread;
    bool running; /* the thread has to be joined */
    _Atomic bool finished;
    _Atomic bool ending;         /* the program waits for the thread */
    bool failed;                 /* set by the thread */
    unsigned failures;           /* in a row */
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
    struct host_url parts; /* of the URL */
    bool per_host;         /* the URL contains %h */
    bool has_list;         /* see ssh/client/host_list.h */
    bool accepts_unlisted;
    bool fails_over;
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

/* The addresses that the SSH host can be asked to connect to for a dial with %h. */
enum bastion_target { BASTION_LOOPBACK, BASTION_OWN_NAME };

struct bastion_dial {
    struct list item; /* in the list where it waits, if any */
    struct io_dial_options opt;
    struct address addr;
    char ssh_host[ADDRESS_NAME_MAX];
    struct bastion_host *host; /* NULL for a deferred dial */
    struct direct *opening;
    enum bastion_target target; /* that is being tried */
    /* Why the dial is impossible, or why its first target was refused. */
    struct err failure;
};

/* ---- bastion_channel.c ---- */

/* Each of these two ends the dial and frees it. */
void bastion_dial_fail(struct bastion_dial *d, enum rc rc, const char *why);
struct layer *bastion_dial_attach(struct bastion_dial *d);
/* Open the dial's channel on the ready session of its host. */
void bastion_dial_open(struct bastion_dial *d);
void bastion_dial_cancel(struct bastion_dial *d);

/* Show a text to the user: in the loop's log, or on standard error if there is no log. */
void bastion_notice(const struct bastion *b, const char *host, const char *text);

/* ---- bastion_host.c ---- */

/* The resolved ssh_config settings of an SSH host. */
struct bastion_settings {
    struct arena arena;
    struct sshconf_host *host; /* NULL if none were resolved */
};

struct bastion_host {
    struct list item;
    struct bastion *bastion;
    char name[ADDRESS_NAME_MAX];
    struct bastion_settings settings;
    /* The settings before. A link to a jump host ends a moment after the link that used it. */
    struct bastion_settings previous;
    uint64_t resolved_ns;
    struct lookup *resolving;
    struct link *link;
    struct list waiting; /* dials that wait for the session */
    struct timer soon;   /* handles the waiting dials */
    struct timer idle;
    bool used;          /* since the idle timer was started */
    struct err failure; /* of the last login */
    bool rejected;      /* that failure lasts until somebody fixes it */
    struct backoff backoff;
    uint64_t retry_ns; /* no login starts before this time */
    enum rc logged_rc; /* the last failure in the log */
    uint64_t logged_ns;
    /* The ports for which BASTION_OWN_NAME worked last; a member has a client and a peer port. */
    uint16_t own_name_ports[4];
    struct bastion_listed {   /* with a list of hosts */
        uint64_t stamp;       /* of the settings for the last login */
        struct err rejection; /* of that login, which is not repeated with the same settings */
        uint64_t rejected_ns;
        unsigned rejections;  /* in a row, with the same settings */
        uint64_t unlisted_ns; /* since when the host is missing from the list, or 0 */
        uint64_t relogin_ns;  /* when a session that may not forward is replaced, or 0 */
        unsigned relogins;
    } listed;
};

/* Add a host. With %h it frees itself once it is idle, and resolves its own settings; otherwise the
 * caller sets them. */
struct bastion_host *bastion_host_new(struct bastion *b, const char *name);
void bastion_host_free(struct bastion_host *h); /* after its link has closed */
/* Queue a dial, which is handled in a later loop iteration. */
void bastion_host_dial(struct bastion_host *h, struct bastion_dial *d);
void bastion_host_log_in(struct bastion_host *h);
/* Adapt resolved settings to a program that has no user and must not wait. */
void bastion_settings_unattend(struct sshconf_host *host);
/* Set an error from a text of several lines. */
enum rc bastion_join_lines(struct err *err, enum rc rc, struct slice lines);

/* ---- bastion_listed.c ---- */

/* Decide whether to log in with newly resolved settings. */
MUST_USE enum rc bastion_listed_admit(struct bastion_host *h, struct sshconf_host *settings,
                                      uint64_t stamp, struct err *err);
/* Note the end of a login or a session. Returns `why`, or a text that fits a cluster better. */
const char *bastion_listed_closed(struct bastion_host *h, enum rc rc, const char *why);
/* Note whether the server has permitted a channel. */
void bastion_listed_note_channel(struct bastion_host *h, bool permitted);
/* Return true if the host's ready session should be replaced. */
bool bastion_listed_needs_login(const struct bastion_host *h);

/* ---- bastion_refresh.c ---- */

void bastion_refresh_init(struct bastion *b, const struct bastion_options *opt);
void bastion_refresh_fini(struct bastion *b);
/* Start a refresh, unless there was one recently. Returns true if one is running; every host then
 * handles its waiting dials afterwards. */
bool bastion_refresh_begin(struct bastion *b);
/* After a successful login, a host that is in trouble may have left the list. */
void bastion_refresh_note_login(struct bastion *b);

#endif
