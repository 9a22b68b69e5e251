/* service - runs a moat command as a system unit, as a user unit, or as a child of this process.
 *
 * The caller chooses the kind once, with service_choose. Every function accepts every kind, and a
 * failure sets s->err. A process can have only one service in the foreground (see child.h). */
#ifndef MOAT_SETUP_SERVICE_SERVICE_H
#define MOAT_SETUP_SERVICE_SERVICE_H

#include "setup/command/account.h"
#include "setup/service/tool.h"

enum service_kind {
    SERVICE_FOREGROUND,
    SERVICE_SYSTEM, /* an installed unit, which has its own command line and account */
    SERVICE_USER,   /* a unit that service_enable writes */
};

struct service {
    struct setup *s;
    enum service_kind kind;
    const char *unit;
    /* The arguments after "moat". The command must report that it is ready, as in sd_notify(3). */
    const char *const *args;

    /* Only for the foreground: */
    const char *title; /* for messages, such as "the server" */
    struct account account;
    const char *log; /* the log file; NULL for standard error */
    off_t log_start; /* its size before the last start */
};

/* Return `wanted` if this machine offers it, and otherwise SERVICE_FOREGROUND. A system service
 * needs `unit`, which may be a template. A user service needs the user's own systemd. */
enum service_kind service_choose(struct setup *s, enum service_kind wanted, const char *unit);
bool service_is_unit(const struct service *v);

/* Fail unless a path can be written in quotation marks in a configuration file and in a unit. */
MUST_USE enum rc service_check_path(struct setup *s, const char *path);

/* Have a unit started at every boot or login. A user unit's arguments must pass
 * service_check_path. Does nothing in the foreground. */
MUST_USE enum rc service_enable(const struct service *v);
/* Start the service unless it is running, and wait until it is ready. */
MUST_USE enum rc service_start(struct service *v);
MUST_USE enum rc service_restart(struct service *v);
/* Send SIGHUP to a running service, if it is a unit. */
MUST_USE enum rc service_reload(struct service *v);
MUST_USE enum rc service_stop(const struct service *v);
/* Stop and disable the service. A failure is ignored. */
void service_disable(const struct service *v);
/* Stop and disable the service if it exists, clear its failed state, and delete a user unit. */
MUST_USE enum rc service_remove(const struct service *v);

bool service_is_enabled(const struct service *v);
bool service_is_running(const struct service *v);

/* Add the last lines of the service's log to the advice, and say where the whole log is. */
void service_advise_log(const struct service *v);

#endif
