/* view - everything that the status page shows, as plain data.
 *
 * The sampler fills a view, and the page is a function of a view. A view does not own its texts,
 * which may contain any bytes. Measured values are negative if they are unknown. The lists have
 * fixed sizes, which limit the size of the page. */
#ifndef MOAT_DOCTOR_STATUS_VIEW_H
#define MOAT_DOCTOR_STATUS_VIEW_H

#include "core/base/slice.h"
#include "doctor/cluster/states.h"
#include "doctor/status/series.h"

#define VIEW_MEMBERS_MAX      16
#define VIEW_FINDINGS_MAX     10
#define VIEW_PREFIXES_MAX     6
#define VIEW_WATCHERS_MAX     5
#define VIEW_USERS_MAX        10
#define VIEW_BACKUPS_MAX      3
#define VIEW_CERTIFICATES_MAX 12
#define VIEW_WEAKNESSES_BYTES 1500

enum view_role {
    VIEW_UNREACHABLE,
    VIEW_NOT_STARTED, /* added to the cluster, but never started */
    VIEW_JOINING,     /* receives its first copy of the data */
    VIEW_STALLED,     /* was joining, but makes no progress */
    VIEW_SUSPENDED,   /* during a switch from etcd */
    VIEW_NO_LEADER,   /* answers, but knows no leader */
    VIEW_LEADER,
    VIEW_FOLLOWER,
    VIEW_LEARNER,
    VIEW_STANDBY, /* a learner that is not meant to be promoted */
};

struct view_member {
    uint64_t id; /* 0 for an endpoint whose member is unknown */
    struct slice name;
    struct slice url;
    enum view_role role;
    struct slice cause; /* why the member is unreachable */
    int64_t seen_s;     /* Unix time of the member's last answer; 0 if there was none */
    struct slice release;
    double lag; /* log entries that the member has not applied */
    double sync_s;
    double round_trip_s;
    double db_bytes;
    bool outbound;
};

/* Members are given by their IDs. */
struct view_network {
    struct view_link {
        uint64_t from; /* for SEEN_LINK_ONE_WAY, the member whose messages are lost */
        uint64_t to;
        enum seen_link state;
        double round_trip_s;
        double high_s;
        bool between_sites; /* no link is expected, and the state is SEEN_LINK_UNKNOWN */
    } links[VIEW_MEMBERS_MAX * (VIEW_MEMBERS_MAX - 1) / 2];
    size_t links_n;
    struct view_disk {
        uint64_t member;
        enum seen_disk state;
    } disks[VIEW_MEMBERS_MAX];
    int64_t priorities[VIEW_MEMBERS_MAX]; /* of the members in disks */
    size_t broken_links;                  /* down in one or both directions */
    size_t failed_disks;                  /* full, hung or damaged */
    struct view_move {
        const char *why; /* as in struct move_facts; not foreign text */
        uint64_t from;
        uint64_t to;
        uint64_t peer; /* 0 if there is none */
        uint64_t age_s;
    } move;
    /* Because of missing links to outbound members, the loss of so many voters can stop the cluster
     * although a quorum would still run. 0 if there is no such loss. */
    size_t fatal_loss;
    bool analysed; /* the cluster has outbound members, and fatal_loss is known */
    char weaknesses[VIEW_WEAKNESSES_BYTES]; /* one sentence per line */
};

struct view_finding {
    bool warning; /* otherwise an error */
    struct slice where;
    struct slice cause;
    struct slice fix; /* may have several lines */
};

/* Whether the data of a section is available. */
enum view_access {
    VIEW_NO_ANSWER,
    VIEW_AVAILABLE,
    VIEW_DENIED,      /* this user lacks the permission */
    VIEW_UNSUPPORTED, /* the server is etcd */
};

struct view_space {
    /* Sizes of the member that is closest to its quota. */
    double used_bytes;
    double file_bytes;
    double quota_bytes;
    enum view_access access; /* to the fields below */
    struct view_prefix_size {
        struct slice prefix;
        uint64_t keys;
        uint64_t bytes;
    } prefixes[VIEW_PREFIXES_MAX], total;
    size_t prefixes_n;
    bool has_history; /* compaction would free old revisions */
};

#define VIEW_LIMIT_KINDS 8 /* in the order of enum pb_limit_kind */

struct view_user {
    struct slice name;
    /* Rates are per second. Rates, watches and connections are sums over the members. */
    double used[VIEW_LIMIT_KINDS];
    double limit[VIEW_LIMIT_KINDS]; /* negative if there is none */
    bool report_only;
    uint64_t waiting;
    uint64_t delayed; /* these three count since each member started */
    uint64_t refused;
    uint64_t reported;
};

struct view_activity {
    enum view_access access;
    struct view_hot_prefix {
        struct slice prefix;
        double per_second;
    } hot[VIEW_PREFIXES_MAX];
    size_t hot_n;
    uint64_t watchers; /* on all members */
    uint64_t watchers_slow;
    struct view_watcher {
        struct slice key;
        bool range; /* the watcher also watches keys after `key` */
        struct slice client;
        struct slice member;
        uint64_t behind; /* revisions */
        bool stopped;    /* the client does not read its events */
    } slow[VIEW_WATCHERS_MAX];
    size_t slow_n;
    struct view_user users[VIEW_USERS_MAX]; /* the busiest; none while authentication is disabled */
    size_t users_n;
    uint64_t users_total;
};

struct view_certificate {
    struct slice name;
    const char *use; /* such as "Server" */
    int64_t expires_s;
    bool expiring; /* the certificate should have been renewed by now */
};

struct view_backups {
    enum view_access access; /* to the reports that the members keep */
    enum view_bucket {
        VIEW_BUCKET_NONE,
        VIEW_BUCKET_PENDING,
        VIEW_BUCKET_READ
    } bucket; /* --backup */
    struct view_backup {
        struct slice target;
        struct slice id;   /* empty unless another backup has the same target */
        struct slice host; /* of the writer; empty if no member has a report */
        int64_t read_s;    /* Unix time at which the facts were read from the bucket, or 0 */
        int64_t oldest_revision;
        int64_t newest_revision;
        uint64_t earlier_timelines;
        int64_t age_ms; /* these two are negative for "never" */
        int64_t drill_age_ms;
        uint64_t gaps;
        int64_t gap_first; /* the revisions of the newest gap, or 0 */
        int64_t gap_last;
        bool writer_down;
        bool stale;
        bool failing;
        bool drill_passed;
        bool drill_overdue;
        bool drill_earlier_timeline;
    } v[VIEW_BACKUPS_MAX];
    size_t n;
    size_t total; /* including those beyond VIEW_BACKUPS_MAX */
};

struct access_graph;

struct view_rights {
    enum view_access access;          /* to the cluster's users and roles */
    bool is_old;                      /* the last request has failed */
    bool has_ssh;                     /* an access file supplies the SSH keys */
    const struct access_graph *graph; /* NULL before the first sample */
};

enum view_series { VIEW_WRITES, VIEW_READS, VIEW_SYNC, VIEW_USED, VIEW_SERIES_COUNT };

struct view {
    int64_t sampled_s; /* Unix time of the data; 0 until the first sample is complete */
    uint64_t cluster_id;
    /* These count all members, including those beyond VIEW_MEMBERS_MAX. */
    size_t members_total;
    size_t answering;
    size_t unreachable; /* members that have started before and do not answer */
    size_t voters;      /* 0 if the member list is unknown */
    size_t voters_answering;
    size_t voters_joining; /* voters that do not answer yet, but are receiving data */
    size_t stalled;        /* joining members that make no progress */
    size_t voters_working; /* voters that answer and know a leader */
    bool has_leader;
    bool no_space; /* alarms */
    bool corrupt;

    struct view_member members[VIEW_MEMBERS_MAX];
    size_t members_n;
    struct view_network network;
    struct view_finding findings[VIEW_FINDINGS_MAX];
    size_t findings_n;
    size_t errors; /* findings, including those beyond VIEW_FINDINGS_MAX */
    size_t warnings;
    bool examined; /* all rules have been checked, not only those about the present state */
    struct view_space space;
    struct view_activity activity;
    struct view_certificate certificates[VIEW_CERTIFICATES_MAX];
    size_t certificates_n;
    bool tls;
    struct view_backups backups;
    struct view_rights rights;
    struct series series[VIEW_SERIES_COUNT];
};

static inline bool view_has_outbound(const struct view *v)
{
    for (size_t i = 0; i < v->members_n; i++)
        if (v->members[i].outbound)
            return true;
    return false;
}

#endif
