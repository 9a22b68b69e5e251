/* survey - asks all members of a moat or etcd cluster for their state, concurrently and under one
 * deadline.
 *
 * The survey starts at the given endpoints and continues at the client URLs in their member lists.
 * It contacts an outbound member only by its name, through the event loop's outbound route.
 * It needs no quorum, and only reads. It keeps its connections and logins from one run to the next.
 * A password or token goes to the given endpoints, and by default to other URLs only over
 * verified TLS.
 *
 * All text in the results comes from servers and must be escaped before it is shown. */
#ifndef MOAT_DOCTOR_CLUSTER_SURVEY_H
#define MOAT_DOCTOR_CLUSTER_SURVEY_H

#include "pki/doctor/tls.h"
#include "setup/connect/settings.h"
#include "wire/catch_up.h"

#define SURVEY_SERVERS_MAX 64u   /* URLs that one run contacts */
#define SURVEY_TIMEOUT_MS  1400u /* default time limit of a run; twice that with SSH logins */

/* A key with this prefix and a learner's ID in hexadecimal says that it is a learner on purpose. */
#define SURVEY_LEARNER_PREFIX "/_moat/learner/"

struct survey_options { /* copied */
    /* TLS files that change are read again. The timeout limits a whole run; 0 selects
     * SURVEY_TIMEOUT_MS, which grows if the members that answer are slow. */
    struct connect_settings connect;
    /* The client URL of a learner on this machine, which is asked even if no member list has it. It
     * is not one of the endpoints. May be empty. */
    struct slice local_learner;
    /* NAME=PEER_URL,... as in --initial-cluster, or NULL. These members are assumed if no server
     * reports a member list, because etcd does not answer clients before its first quorum. */
    const char *initial_cluster;
    bool skip_hash;    /* do not compare hashes, for which each member reads its whole database */
    bool only_given;   /* contact only the endpoints */
    bool with_metrics; /* read /metrics also at SURVEY_STATUS */
    /* Send a password or token also to the members' URLs that are protected as well as the
     * endpoints: to any URL if no endpoint uses TLS, and otherwise to those that use TLS. */
    bool trusts_members;
};

enum survey_depth {
    SURVEY_STATUS,  /* only the status and the member list */
    SURVEY_METRICS, /* also /metrics, a linearizable read and the served certificates */
    /* Also authentication, data hashes, the feature level and the members' own findings. The
     * requests about users pass through the Raft log, so run this at most once a minute. The
     * fields marked "thorough" are empty after any other run. */
    SURVEY_THOROUGH,
};

enum survey_reach {
    SURVEY_UNREACHABLE, /* no connection: refused, silent, or a TLS failure */
    SURVEY_NOT_READY,   /* connected, but the server does not report its status */
    SURVEY_ANSWERED,
};

enum survey_fact { SURVEY_UNKNOWN, SURVEY_NO, SURVEY_YES };

/* What the server at one client URL reported. */
struct survey_server {
    const char *url;
    bool given; /* one of the endpoints, as opposed to a URL from a member list */
    enum survey_reach reach;
    const char *cause; /* why reach is not SURVEY_ANSWERED; otherwise "" */
    bool waits; /* it runs without a member, as with --members-file; `cause` has the reason */
    bool under_repair; /* its database is damaged or missing */
    bool suspended;    /* during a switch from etcd; `cause` has the reason */

    /* If the user may not call Status, `status` is filled in from /metrics and `status_denied` is
     * set: term, errors and possibly leader are then 0. status.header is never NULL. */
    struct pb_status_response status;
    bool status_denied;
    bool has_leader;
    bool is_leader;
    uint64_t id;                         /* the member ID; 0 if unknown */
    struct pb_member_list_response list; /* empty if the server did not report it */
    const char *list_error;              /* why not; otherwise "" */
    const struct pb_alarm_member *alarms;
    size_t alarms_n;
    enum survey_fact reads; /* a linearizable read succeeded, so the server has caught up */
    uint64_t round_trip_ns; /* of Status; 0 if unknown */
    struct slice metrics;   /* the text of /metrics; empty if unavailable */
    uint64_t metrics_at_ns; /* when it arrived, by blocking_now_ns */
    bool is_moat;
    const char *release; /* "moat 0.3.0", "etcd 3.4.23", or "" */

    /* The server's clock minus this machine's, give or take clock_error_ns. */
    bool clock_known;
    int64_t clock_offset_ns;
    int64_t clock_error_ns;

    /* The handshakes with the server; never NULL. link->tries[PROBE_TLS].chain is the certificate
     * chain that it serves, or NULL. */
    const struct doctor_link *link;
    /* The earliest expiry in that chain, as Unix time; 0 if there is no chain. */
    int64_t expires_s;

    const char *login_error;  /* why the login failed or was not tried; otherwise "" */
    bool login_withheld;      /* there is a password or token, but this URL may not get it */
    bool login_refused;       /* the password or token is wrong */
    bool ignores_certificate; /* authentication is on, and the certificate names no user here */

    /* The reports of backup writers, or NULL. A thorough run asks for them, and SURVEY_METRICS does
     * unless the server has refused. */
    const struct pb_backup_list_response *backups;
    bool backups_denied;
    bool backups_unsupported;

    /* Thorough. NULL if the server did not report it. */
    const struct pb_hash_kv_response *hash; /* all servers hash the same revision */
    const char *hash_error;                 /* why the request for the hash failed; otherwise "" */
    bool hash_found_damage;
    const struct pb_diagnose_response *diagnosis;
    const struct pb_level_response *level;
    bool serves_v2; /* asked only if the server does not report its own findings */
    bool idle;      /* two status responses had the same applied index and revision */
};

/* A member of the cluster, with the best of the servers that were asked for it. */
struct survey_member {
    const struct pb_member *listed;
    /* The server that answered as this member, or else the one at its first client URL. NULL if the
     * member has never started, and so has no client URL. */
    const struct survey_server *server;
    bool answered;     /* `server` is this member, and has answered */
    const char *cause; /* why not; otherwise "" */
    uint64_t lag;      /* committed entries that the member has not applied */
    /* The progress of a member that is joining, or NULL. Members of earlier releases report none.
     * Unless the member has answered, `cause` describes the progress. */
    const struct catch_up *joining;
    /* The member list has no name yet, so listed->name is from `joining`, only for display. */
    bool unlisted_name;
    /* Thorough: handshakes with its first peer URL if it runs etcd or some member is cut off;
     * otherwise NULL. */
    const struct doctor_link *peer_link;
};

/* Return true if the member is joining and has not stalled. Its silence is then no fault. */
static inline bool survey_is_catching_up(const struct survey_member *m)
{
    return m->joining && m->joining->stalled_s == 0;
}

/* Return true if the member has this name, or may get it: a member has no name until it starts. */
static inline bool survey_may_be_named(const struct survey_member *m, const char *name)
{
    return m->listed->name.n == 0 || m->unlisted_name || slice_is(m->listed->name, name);
}

struct survey_result {
    bool routed; /* the members are reached through their own sshd, as after `moat init --ssh` */

    enum survey_depth depth;
    const struct survey_server *servers; /* the given endpoints first */
    size_t servers_n;
    /* The member list of `reference`: the leader if it has answered, or else another server. If no
     * server has reported a list in this run, reference is NULL and these are the last known
     * members, if any. */
    const struct survey_member *members;
    size_t members_n;
    const struct survey_server *reference;
    uint64_t cluster_id;
    bool has_leader;
    uint64_t leader; /* 0 if there is none, or if the user may not know it */
    size_t voters;
    size_t voters_answering;
    int64_t now_s;      /* this machine's clock, as Unix time */
    uint64_t waited_ms; /* the time limit that applied */

    /* The state of a switch from etcd that is in progress, or NULL. Needs SURVEY_METRICS. */
    const struct pb_level_response *switching;

    /* The client's own files. Each is NULL if the options do not name it. */
    const struct pem_file *cacert;
    const struct pem_file *cert;
    const struct pem_file *key;
    bool skip_verify;

    /* Thorough. Each pointer is NULL if the user may not see it, or if there was no answer. */
    int64_t hash_revision;
    enum survey_fact auth;                          /* authentication is on */
    const char *cert_user;                          /* the common name of the client certificate */
    enum survey_fact cert_user_exists;              /* known only if it is used to log in */
    const struct pb_auth_user_list_response *users; /* needs the role root */
    const struct pb_range_response *certificates;   /* that the CA has published */
    const struct pb_range_response *learner_marks;  /* why learners are not to be promoted */
    const struct pb_range_response *ca_keys;        /* what the CA publishes; needs the role root */
    const struct pb_level_response *level;
};

struct survey;

/* Create a survey without connecting yet. */
struct survey *survey_new(struct blocking_loop *loop, const struct survey_options *opt);
void survey_free(struct survey *s); /* accepts NULL */

/* Ask all members, and wait for the answers. Other connections of the event loop are served
 * meanwhile. The result is valid until the next run begins. Returns early, with what is known, if
 * loop->stop_fd is readable. */
const struct survey_result *survey_run(struct survey *s, enum survey_depth depth);

/* Return the value of a learner's mark, such as "standby", or an empty slice. */
struct slice survey_learner_mark(const struct survey_result *r, const struct pb_member *m);

/* Make one more unary call on the connection to a server that has answered in the last run, and
 * wait for the response. Its contents are allocated in arena. */
MUST_USE enum rc survey_call(struct survey *s, const struct survey_server *server,
                             const struct client_request *request, struct arena *arena,
                             void *response, struct client_status *status);

#endif
