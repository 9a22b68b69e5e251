/* machine - finds what is configured on this machine, and examines it for `moat doctor`.
 *
 * The sources are, in order: an explicit configuration file; otherwise the running moat and etcd
 * servers in the caller's network namespace, and the configurations in the usual places that no
 * running server uses. SSH files, hubs, tunnels, proxies, the client directory and the CA directory
 * follow. Nothing is changed, and no server is contacted, except for a member's login to its own
 * sshd (server/sshd/check.h). Whatever the caller may not read is recorded as not checked. */
#ifndef MOAT_DOCTOR_MACHINE_MACHINE_H
#define MOAT_DOCTOR_MACHINE_MACHINE_H

#include "core/diag/rule.h"
#include "etcd/conf/conf.h"

/* Doctor's own login to a member's sshd, as the report's scope names it, and the rule for it. */
#define MACHINE_SSHD_LOGIN "a member's login to this machine's sshd"
#define MACHINE_SSHD_RULE  "members and clients must be able to log in again when they restart"

struct machine_options {
    const char *config_file; /* examine only the server that this file configures; may be NULL */
    const char *data_dir;    /* examine only this directory and its server; may be NULL */
    const char *wal_dir;     /* used with data_dir; "" if the WAL is inside it */
    char *const *envp;       /* the caller's environment, for HOME and the XDG variables */
    int64_t now_s;           /* Unix time */
};

/* A server whose settings were read. No string is NULL; "" means none. Paths are valid for the
 * caller, also if the server runs in another directory or below another root. */
struct machine_server {
    char *name;  /* the member's name */
    char *where; /* the source of its settings: a file, or a process */
    bool running;
    char *start;       /* the command that starts it, without a comment; "" if that is unknown */
    bool stranger;     /* another user runs it, and may have chosen its settings to mislead */
    bool etcd;         /* the program is etcd, not moat */
    char *client_urls; /* comma-separated URLs at which a client on this machine reaches it */
    char *peer_urls;   /* its advertised peer URLs, comma-separated */
    char *initial_cluster; /* NAME=URL pairs, comma-separated */
    char *cacert;          /* a file that verifies the server's certificate */
    /* A certificate and key that the server should accept from a client, such as kubeadm's
     * healthcheck-client.crt or the server's own. */
    char *cert;
    char *key;
    bool compacts;       /* automatic compaction is configured */
    int64_t quota_bytes; /* negative: no limit */
};

/* A data directory that etcd uses, or used before a switch to moat. */
struct machine_switch {
    char *data_dir; /* "" if the settings cannot be read */
    bool locked;    /* the takeover has begun */
    bool finished;  /* data_dir is then the path of etcd-backup */
    /* The other fields are set only before the takeover. */
    uint64_t cluster_id;
    uint64_t member_id;
    size_t member_count;
    uint64_t database_bytes;
    bool swapped; /* moat is running on it */
    bool settings_checked;
    struct err settings_refusal;
    struct err data_refusal;
    struct conf_notes differences;
};

struct machine {
    char *note; /* advice that is not a finding, or NULL */
    struct machine_switch *switches;
    size_t switch_count;
    struct machine_server *servers;
    size_t server_count;
    size_t service_count; /* hubs, tunnels and proxies */
};

/* Add the findings, and what was or was not checked, to report. Fills *out, which the caller frees
 * with machine_fini. */
void machine_examine(const struct machine_options *opt, struct machine *out,
                     struct rule_report *report);
void machine_fini(struct machine *m);

/* Permanently take moat.service's user and working directory, and read the settings with which the
 * service would start. Returns false if that fails. */
bool machine_become_service(struct conf *out);
/* Set `found` if an etcd has data in a usual or a configured place. Only root sees all places. */
void machine_find_etcd_data(struct err *found);

struct hub_inquiry;
/* Visit each running or enabled hub, and the default hub if it has enrolled keys. If a hub cannot
 * be surveyed, hub->err says why. */
void machine_survey_hubs(void (*visit)(void *arg, struct hub_inquiry *hub), void *arg);

#endif
