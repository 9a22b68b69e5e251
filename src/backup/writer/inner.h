/* inner - the writer's state, and the functions that its parts share. Private to this folder.
 *
 * After each turn of the event loop, writer.c calls every part's step function. A step does what is
 * possible without blocking, and returns.
 *
 *   clock.c     keeps the times of objects in order if the system clock is set back
 *   members.c   selects a member, preferably a follower, and logs in
 *   session.c   watches that member, and confirms by linearizable reads that nothing is missing
 *   timeline.c  compares the cluster's history with the backup's, and begins new timelines
 *   logs.c      turns revisions into log objects, and uploads them and the marks in order
 *   leases.c    looks up the TTLs of new leases
 *   base.c      uploads snapshots
 *   meta.c      uploads users, roles and leases when they change
 *   survey.c    lists the bucket to find damage and other writers, and prunes
 *   problems.c  logs failures, and decides which of them end the writer
 *   status.c    /metrics, /health and the reports to the members
 *
 * Invariant: a revision is logged only from a watch stream on which the last revisions before it
 * matched the timeline, or on which the timeline began.
 *
 * Times that end in _ns are monotonic, and points in time that end in _ms are Unix times. */
#ifndef MOAT_BACKUP_WRITER_INNER_H
#define MOAT_BACKUP_WRITER_INNER_H

#include "backup/catalog/summary.h"
#include "backup/format/log.h"
#include "backup/writer/lane.h"
#include "backup/writer/link.h"
#include "core/base/backoff.h"
#include "core/base/list.h"
#include "wire/backup_report.h"

#define WRITER_ANCHORS_MAX 8u  /* earlier positions from which a comparison can start */
#define WRITER_LOOKUPS_MAX 32u /* concurrent lookups of leases */

struct writer;

/* ---- problems.c ---- */

enum writer_task {
    WRITER_CLUSTER,
    WRITER_LOG,
    WRITER_BASE,
    WRITER_BUCKET,
    WRITER_META,
    WRITER_PRUNE,
    WRITER_TASKS
};

struct writer_problem {
    struct err err; /* the task's last failure; RC_OK once the task has succeeded again */
    uint64_t since_ns;
    uint64_t logged_ns;
    struct backoff backoff;
};

/* Count and log a failure. Returns the time at which the task should try again. */
uint64_t writer_fail(struct writer *w, enum writer_task task, const struct err *err);
void writer_succeed(struct writer *w, enum writer_task task);
/* Return the message of the most serious current failure among the tasks up to `last`, or NULL. */
const char *writer_problem_text(const struct writer *w, enum writer_task last);

/* ---- clock.c ---- */

struct writer_clock {
    int64_t system_ms;
    int64_t set_ms; /* now_ms was last set to this time, at set_ns */
    uint64_t set_ns;
    int64_t rank_ms;    /* higher than the rank of every other known timeline */
    int64_t earlier_ms; /* no earlier timeline had a later object when the writer took up its own */
};

/* Set now_ns and now_ms. */
void writer_clock_read(struct writer *w);
/* Make now_ms later than the time of an object in the writer's timeline. */
void writer_clock_pass(struct writer *w, int64_t time_ms);
/* Return a time for an object whose name may differ from the previous one's only in its time. */
int64_t writer_clock_unique(struct writer *w, int64_t previous_ms);
/* Make the writer's next objects rank above another timeline. */
void writer_clock_outrank(struct writer *w, int64_t rank_ms);
/* Convert a time of the writer to the system clock. 0 stays 0. */
int64_t writer_clock_to_system(const struct writer *w, int64_t time_ms);
/* Returns false after ending the timeline, because the system clock is far behind now_ms. */
MUST_USE bool writer_clock_check(struct writer *w);
/* Prepare now_ms and the rank for a new timeline. */
void writer_clock_restart(struct writer *w);

/* ---- members.c ---- */

struct writer_members {
    struct writer_endpoint {
        uint64_t failed_ns;     /* 0 if it has never failed */
        unsigned bad_snapshots; /* failed snapshots since the last base was stored */
        bool leads;             /* it was skipped in this round because it is the leader */
    } * v;                      /* one for each of opt->endpoints */
    size_t at;                  /* the endpoint in use */
    unsigned failures;          /* since the writer last caught up */
    uint64_t deadline_ns;
    bool logged_in;
    /* The server may omit deletions from the revision at which it was compacted. */
    bool drops_tombstones;
    /* The cluster cannot have gone from a lower revision than this to its current one by writes,
     * because it has committed too few Raft entries. 0 or less if nothing is known. */
    int64_t skipped_to;
    int64_t restored_revisions; /* see struct backup_origin */
};

/* Open session.link to a member. Returns RC_AGAIN until the link is ready or has failed. */
MUST_USE enum rc writer_members_connect(struct writer *w, struct err *err);
/* Note that the endpoint in use has failed. Returns false if another one should be tried before the
 * failure counts as a failure of the cluster. */
bool writer_members_failed(struct writer *w);
/* Change to another endpoint, if there is one, because this one has failed to send a snapshot. */
void writer_members_leave(struct writer *w);
/* Return how long the endpoint in use may be silent while the writer waits for an answer. */
uint64_t writer_members_patience_ns(const struct writer *w);

/* ---- session.c ---- */

/* At that time, the cluster had no revision after this one. */
struct writer_probe {
    int64_t revision; /* 0 if there is no probe */
    int64_t time_ms;
    uint64_t time_ns;
};

enum writer_session_state {
    SESSION_CLOSED,
    SESSION_CONNECTING,
    SESSION_PROBING,   /* the stream is open, and has no watch until the first probe returns */
    SESSION_COMPARING, /* the watch delivers revisions that the timeline already has */
    SESSION_FOLLOWING
};

struct writer_session {
    enum writer_session_state state;
    unsigned number; /* changes whenever a session ends */
    uint64_t retry_ns;
    struct writer_link link;
    struct client_call *stream;
    int64_t from;          /* the watch's start revision */
    struct buf message;    /* the last response */
    int64_t open_revision; /* a revision whose last fragment has not arrived, or 0 */
    bool replaying;        /* the last response left the watch behind the member */
    int64_t doubted;       /* `message` waits until this revision is known to be whole; or 0 */
    size_t vouched;     /* unread bytes that had arrived before the last check, which covers them */
    uint64_t second_ns; /* when the current second ends */
    unsigned responses; /* of the watch in that second */
    unsigned responses_before;   /* in the second before it */
    size_t step_bytes;           /* read in the last step */
    size_t unread;               /* bytes that the stream held at the last step */
    uint64_t heard_ns;           /* when the stream last received anything */
    int64_t stalled_at;          /* the revision after which the last sessions received nothing */
    unsigned stalls;             /* the number of those sessions */
    uint64_t probe_ns;           /* when to send the next probe */
    struct writer_probe asked;   /* the times of the probe in progress */
    struct writer_probe pending; /* the oldest probe whose revision has not arrived */
    struct writer_probe caught;  /* the newest probe whose revision has arrived */
    int64_t cluster_revision;    /* of the newest probe */
    int64_t following_ms;        /* for backup_header.log.following_ms */
};

void writer_session_step(struct writer *w);
/* Return true if the watch delivers many small responses, which are cheaper to read in batches. */
bool writer_session_is_busy(const struct writer *w);
/* End the session, and queue the revisions that it has received. */
void writer_session_close(struct writer *w);

/* ---- timeline.c ---- */

/* Consecutive events of one revision. */
struct writer_events {
    int64_t revision;
    const struct pb_event *v;
    size_t n;
    bool ends; /* no more events of this revision follow */
};

/* Positions in ascending order. Only their revisions and running digests are set. */
struct writer_anchors {
    struct backup_position v[WRITER_ANCHORS_MAX];
    size_t n;
};

struct writer_timeline {
    char id[BACKUP_TIMELINE_MAX];
    unsigned number; /* changes whenever a timeline ends */
    bool open;       /* if false, the next session begins a timeline with this origin */
    bool had_base;
    struct backup_origin origin;
    uint64_t cluster_id;
    uint64_t term;
    struct writer_anchors anchors;
    uint64_t unanchored_bytes;
    /* The comparison in progress. */
    struct backup_log_builder check;
    bool anchored; /* the running digest is compared, and not only the last revision's events */
    bool learning; /* the timeline has just begun, so its first revision is only hashed */
};

/* Continue the timeline that the bucket has, or prepare the first one. */
void writer_timeline_resume(struct writer *w, const struct backup_timeline_summary *t,
                            const struct writer_anchors *anchors);
/* End the timeline, and log the formatted reason. The caller must then close the session. */
void writer_timeline_end(struct writer *w, enum backup_cause cause, const char *fmt, ...)
    PRINTF(3, 4);
/* Check a linearizable read that was sent after revision `known` had arrived. Returns false after
 * ending the timeline. */
MUST_USE bool writer_timeline_check(struct writer *w, const struct pb_response_header *h,
                                    int64_t known);
void writer_timeline_begin(struct writer *w, const struct pb_response_header *h);
/* Begin a comparison with a cluster that is compacted at this revision or later. Returns the
 * revision to watch from, or 0 if the comparison is impossible. */
MUST_USE int64_t writer_timeline_compare_from(struct writer *w, int64_t compacted);
/* Returns RC_AGAIN if more events are needed, RC_OK if the histories match, and RC_END after ending
 * the timeline. */
MUST_USE enum rc writer_timeline_compare(struct writer *w, const struct writer_events *e);
/* Log events that follow the timeline's last revision. Returns false after ending the timeline. */
MUST_USE bool writer_timeline_append(struct writer *w, const struct writer_events *e);

/* ---- logs.c ---- */

struct writer_logs {
    struct backup_log_builder builder; /* builder.at is the timeline's last revision */
    struct sealer *sealer;             /* of the open object, or NULL */
    struct buf sealed;
    uint64_t due_ns; /* when to end the open object */
    struct list queue;
    size_t queued_bytes;
    struct lane lane;
    uint64_t retry_ns;
    int64_t stored;    /* all of this run's logs up to this revision are in the bucket */
    int64_t stored_ms; /* the latest complete_ms of a stored object */
    /* The names of this run's last two marks, oldest first. A reader that has listed the older one
     * still finds it while the newer one is written. */
    char marks[2][BACKUP_NAME_MAX];
    int64_t mark_ms;       /* the time of the last mark */
    int64_t named_meta_ms; /* the time of the meta object that the last log or mark names */
    bool keeps_marks;      /* the bucket does not allow deleting */
};

/* Return a header for an object at the timeline's last revision. */
struct backup_header writer_logs_header(const struct writer *w, enum backup_kind kind);
/* Continue after a position, which counts as stored. */
void writer_logs_begin(struct writer *w, const struct backup_position *after);
/* Move builder.records into the open object. Returns false if the object has become too large. */
MUST_USE bool writer_logs_seal(struct writer *w);
/* Queue the open object. If a revision is incomplete, the object holds no other, and is dropped. */
void writer_logs_cut(struct writer *w);
void writer_logs_hurry(struct writer *w); /* do not wait for --every */
bool writer_logs_full(const struct writer *w);
/* Return the name of the oldest log in the queue, or NULL. Its timeline may have ended. */
const struct backup_name *writer_logs_waiting(const struct writer *w);
void writer_logs_step(struct writer *w);
void writer_logs_fini(struct writer *w);

/* ---- leases.c ---- */

struct writer_leases {
    struct writer_lease {
        int64_t id;
        uint64_t asked_ns;
    } * recent;         /* a cache, indexed by a hash of the ID */
    struct buf waiting; /* IDs */
    struct {
        struct client_unary *call;
        int64_t id;
    } lookups[WRITER_LOOKUPS_MAX];
    size_t lookups_n;
};

void writer_leases_note(struct writer *w, int64_t id);
void writer_leases_step(struct writer *w);
bool writer_leases_busy(const struct writer *w);
void writer_leases_interrupt(struct writer *w); /* the session ends; the next one asks again */
void writer_leases_fini(struct writer *w);      /* also forgets all leases */

/* ---- base.c ---- */

struct writer_bases {
    struct lane lane;
    struct base_upload *upload; /* in progress, or NULL */
    bool usable;                /* a stored base and the logs restore logs.stored */
    struct backup_name last;    /* the newest stored base; all zero if there is none */
    uint64_t stored;            /* by this run */
    uint64_t retry_ns;
};

bool writer_base_due(const struct writer *w);
void writer_base_step(struct writer *w);
void writer_base_fini(struct writer *w);

/* ---- meta.c ---- */

struct writer_meta {
    struct lane lane;
    struct meta_fetch *fetch;
    uint64_t due_ns;
    uint64_t begun_ns;   /* when the check in progress began */
    uint64_t checked_ns; /* when the last finished check began */
    /* The object that the lane uploads. */
    const struct backup_keys *keys;
    struct backup_header header;
    struct buf snapshot;
    /* The newest object's digest. It is known to be stored while `known` is set. */
    uint8_t digest[BACKUP_DIGEST_LEN];
    bool known;
    struct backup_name stored; /* the last object that the bucket has accepted */
    int64_t base_ms;           /* when this run last began a base */
    bool during_base;          /* a base was in progress at the last step */
};

void writer_meta_step(struct writer *w);
void writer_meta_interrupt(struct writer *w); /* the session ends */
void writer_meta_fini(struct writer *w);

/* ---- survey.c ---- */

/* What the last listing showed. */
struct writer_findings {
    char timeline[BACKUP_TIMELINE_MAX]; /* the writer's own if it could be restored, or else "" */
    int64_t oldest_revision;            /* of that timeline, or else of the newest restorable one */
    size_t earlier_timelines;           /* the number of other restorable timelines */
    int64_t oldest_ms;                  /* of the oldest base */
    struct backup_gap gaps[BACKUP_REPORT_GAPS_MAX]; /* the newest ones */
    size_t gaps_n;
    size_t gaps_total;     /* without the accepted ones */
    int64_t lost_revision; /* the last one of backup_summary.lost, or 0 */
    uint32_t marker_id;
    struct backup_header drill;
    int64_t untested_ms; /* see backup_untested_since_ms */
    uint64_t objects;
    uint64_t bytes;
    uint64_t problems;                  /* damaged objects */
    char other_writer[BACKUP_NAME_MAX]; /* a recent object of another writer, or "" */
};

struct writer_surveys {
    struct lane lane;
    struct bucket_survey *job; /* in progress, or NULL */
    bool loaded;               /* the first survey has succeeded, so uploads may begin */
    uint64_t due_ns;
    uint64_t surveyed_ns;   /* when the last successful survey began */
    uint64_t bases_seen;    /* bases.stored at that time */
    uint64_t prune_ns;      /* when to prune next */
    int64_t lost_meta_ms;   /* the time of the last meta object whose loss has been logged */
    struct backoff repairs; /* delays the bases that replace lost objects */
    struct writer_findings found;
    bool store_warned; /* the store's warning about the clock or the region has been logged */
};

void writer_survey_step(struct writer *w);
void writer_survey_fini(struct writer *w);

/* ---- status.c ---- */

MUST_USE enum rc writer_status_open(struct writer *w, struct err *err);
void writer_status_step(struct writer *w);
/* Send the last report. Later calls return true once the members have received it. */
bool writer_status_finish(struct writer *w);
void writer_status_close(struct writer *w);

/* ---- writer.c ---- */

enum writer_phase {
    WRITER_RUNNING,
    WRITER_CATCHING_UP, /* with what the cluster had at finish_ns */
    WRITER_FLUSHING,    /* the session is closed, and the last logs are uploaded */
    WRITER_PRUNING,     /* only with opt->once */
    WRITER_REPORTING,
    WRITER_DONE
};

struct writer {
    const struct writer_options *opt;
    const struct backup_config *config;
    struct log *log;
    char *target; /* the store's URL */
    uint32_t run;
    int64_t started_ms;
    uint64_t now_ns; /* both are set before each round of steps */
    int64_t now_ms;
    enum writer_phase phase;
    uint64_t finish_ns;   /* when the writer began to finish */
    uint64_t deadline_ns; /* for finishing */
    unsigned signals;
    bool again; /* a step has left work that needs no event, so the loop must not wait */
    struct err fatal;

    /* The newest revision that the bucket can restore, and the time from which the age counts. */
    int64_t confirmed;
    int64_t confirmed_ms;
    bool has_confirmed; /* this run has brought the backup up to date at least once */

    uint64_t errors;
    uint64_t timelines_begun;
    uint64_t uploaded_bytes;

    struct writer_problem problems[WRITER_TASKS];
    struct writer_clock clock;
    struct writer_members members;
    struct writer_session session;
    struct writer_timeline timeline;
    struct writer_logs logs;
    struct writer_leases leases;
    struct writer_bases bases;
    struct writer_meta meta;
    struct writer_surveys surveys;
    struct writer_status *status;
};

static inline uint64_t writer_after(const struct writer *w, int64_t ms)
{
    const int64_t year_ms = INT64_C(365) * 24 * 3600 * 1000; /* keeps the sum from overflowing */
    return w->now_ns + (uint64_t)(ms < year_ms ? ms : year_ms) * NS_PER_MS;
}

static inline int64_t writer_clamp(int64_t v, int64_t min, int64_t max)
{
    return v < min ? min : v > max ? max : v;
}

#endif
