/* inner - the state of one examination of this machine. Private to this folder. */
#ifndef MOAT_DOCTOR_MACHINE_INNER_H
#define MOAT_DOCTOR_MACHINE_INNER_H

#include "doctor/machine/observer.h"
#include "etcd/review/edit.h"
#include "etcd/review/review.h"

#include <stdio.h>

#define PROGRAMS_MAX  256u /* programs that are examined */
#define USE_SUDO      "permission denied; run `sudo moat doctor`"
#define WORD(to, ...) snprintf((to), sizeof(to), __VA_ARGS__)

enum program_kind {
    PROGRAM_OTHER,
    PROGRAM_SERVER,
    PROGRAM_V2_PROXY,
    PROGRAM_GRPC_PROXY,
    PROGRAM_GATEWAY,
    PROGRAM_HUB,
    PROGRAM_TUNNEL,
    PROGRAM_ATTENDANT, /* `moat pki attend`, or a `moat init` or `moat invite` that waits */
};

/* A program that runs, or is configured to run. */
struct program {
    struct origin origin;
    enum program_kind kind;
    size_t first_flag; /* index in origin.args of the first word after the command's name */
    bool as_etcd;      /* its name is etcd */
    bool expected;     /* it should be running */
};

struct scan {
    const struct machine_options *opt;
    const struct machine_observer *observer; /* may be NULL */
    struct rule_report *report;
    struct machine *out;
    struct program *programs;
    size_t program_count;
    bool has_default_hub; /* among the examined programs */
};

static inline void scan_found(const struct scan *s, const char *kind, const char *description,
                              bool known)
{
    if (s->observer)
        s->observer->found(s->observer->arg, kind, description, known);
}

/* ---- programs.c ---- */

/* Set kind, first_flag and as_etcd from the command line. */
void program_classify(struct program *p);
/* Take ownership of p. A program of no known kind is dropped, as is one that is already listed. */
void program_add(struct scan *s, struct program *p);
/* Return the server's configuration file as the program names it, or "". */
const char *program_config_file(const struct program *p);
/* Add the processes in the caller's network namespace. */
void programs_add_running(struct scan *s);
/* Return the Unix time, in nanoseconds, by which a running program had read its settings. */
int64_t program_started_ns(const struct program *p);
/* Return a path in the program's home directory, for the caller. NULL: it is unknown. */
char *program_home_path(const struct program *p, const char *below);

/* ---- stranger.c ---- */

/* Return true if the program is a process of a user whom the caller has no reason to trust. */
bool stranger_runs(const struct program *p);
/* Call examine, without lending root's rights to a stranger. */
void stranger_examine(struct scan *s, const struct program *p,
                      void (*examine)(struct scan *s, const struct program *p));

/* ---- units.c ---- */

bool units_are_managed(void); /* systemd is running */
/* Add the enabled systemd services of moat and etcd. */
void units_add_enabled(struct scan *s);
/* Describe the program that a service starts. Returns false, with nothing to free, if there is no
 * such unit. */
bool unit_read(const char *name, struct program *out);

/* ---- configs.c ---- */

void configs_add_file(struct scan *s, const char *path, bool expected);
void configs_add_manifest(struct scan *s); /* kubeadm's */
/* Add this account's members, and the system's configurations if no server has been found. */
void configs_add_usual(struct scan *s);

/* ---- The examinations: server.c, service.c, sandbox.c, ssh.c, sshd.c, hub.c, enrolment.c ---- */

void server_examine(struct scan *s, const struct program *p);
void grpc_proxy_examine(struct scan *s, const struct program *p);
/* Return the command that starts the program, or "" if it is unknown. The caller frees it. */
char *service_start_command(const struct program *p);
/* Report a program that should be running. name is a member's name, or NULL. */
void service_examine_stopped(struct scan *s, const struct program *p, const char *where,
                             const char *name);
/* Report a file that a running program reads only at its start, and that has changed since. */
void service_examine_file(struct scan *s, const struct program *p, const char *path);
void sandbox_examine_units(struct scan *s); /* the system services that fail to start */
void ssh_examine_route(struct scan *s, const struct program *p, const struct conf *conf);
void ssh_examine_tunnel(struct scan *s, const struct program *p);
void sshd_examine(struct scan *s, const struct program *p, const struct conf *conf);
void hub_examine(struct scan *s, const struct program *p);
void hub_examine_stopped(struct scan *s); /* the caller's default hub */
void enrolment_examine(struct scan *s);

/* ---- switch_check.c ---- */

/* Add an entry to s->out->switches and return it, or return NULL if etcd has no files there. */
struct machine_switch *switch_check_dir(struct scan *s, const char *data_dir, const char *wal_dir);
/* Add an entry for an etcd whose settings moat cannot even read. */
void switch_check_unreadable(struct scan *s, const struct err *why);
void switch_check_server(struct scan *s, const struct program *p, const struct conf *conf);

static inline char *finish_text(struct buf *text) /* the caller frees the string */
{
    buf_append_u8(text, '\0');
    return (char *)text->p;
}

#endif
