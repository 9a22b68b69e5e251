/* renew - keeps a client directory current: fetches its renewed certificate and the members' URLs.
 *
 * The CA's attendant publishes each user's newest certificate in the cluster (wire/mailbox.h). The
 * cluster is not trusted, so a certificate is accepted only if it has the same key and subject, is
 * signed by a CA in servers.pem, and is newer than the current one. The same key has the trust
 * bundle, through which the directory follows a rotation of the CAs. */
#ifndef MOAT_SETUP_PROFILE_RENEW_H
#define MOAT_SETUP_PROFILE_RENEW_H

#include "setup/profile/profile.h"

#define RENEW_AGE_S      (90 * 86400L) /* the age at which the attendant renews a certificate */
#define RENEW_GRACE_S    (7 * 86400L)  /* a renewal that is this late is reported */
#define RENEW_TIMEOUT_MS 10000u        /* the default timeout for one directory */
#define RENEW_BRIEF_MS   1500u         /* the timeout of renew_if_due */
#define RENEW_INTERVAL_S 30            /* the time between runs of a loop */
#define RENEW_RETRY_S    10            /* the same while a renewal is due, or after a failure */
#define RENEW_DIRS_MAX   256           /* the most directories that one account's list holds */
/* A client confirms a rotation with a signed text whose body is its new cert.pem. */
#define RENEW_CONFIRM_LABEL "moat renewed 1"

enum renew_state {
    RENEW_CURRENT, /* there is no newer certificate, and none is expected yet */
    RENEW_RENEWED,
    RENEW_OVERDUE, /* a renewal is overdue, but none has been published; the certificate is valid */
    RENEW_IGNORED, /* the published certificate or trust bundle is not acceptable */
};

struct renew_result {
    enum renew_state state;
    bool due;      /* the certificate, after this call, is old enough to be renewed */
    bool rotating; /* call again soon, to fetch or to confirm the certificate from a new CA */
    bool endpoints_changed;
    bool lacks_route;        /* a quorum has confirmed that no active SSH route is published */
    int64_t until_s;         /* expiry of the certificate after this call */
    char text[ERR_TEXT_MAX]; /* one line for the user that describes the state */
};

/* Renew the client directory dir, or the default one if dir is NULL. This blocks for at most about
 * timeout_ms, on an event loop of its own. On failure, err has the cause and the next command:
 * RC_NOT_FOUND if there is no client directory, RC_TIMEOUT if no member answers, and RC_PERMISSION
 * if the certificate has expired or is revoked, or the user was deleted. */
MUST_USE enum rc renew_dir(const char *dir, uint64_t timeout_ms, struct renew_result *out,
                           struct err *err);

/* Like renew_dir, for a cluster whose members have all moved: ask these endpoints (valid and
 * NUL-terminated) instead of the stored ones, and store them once a member has answered. */
MUST_USE enum rc renew_moved_dir(const char *dir, const struct slice *endpoints, size_t n,
                                 struct renew_result *out, struct err *err);

/* Make the directory use the cluster's SSH route, or stop using it, if a renewal works that way. */
MUST_USE enum rc renew_switch_route(const char *dir, bool use, struct err *err);

/* If the certificate is due for renewal and the directory is writable, try briefly to renew it on
 * the caller's loop. Nothing is printed. */
struct blocking_loop;
void renew_if_due(const struct profile *p, struct blocking_loop *loop);

/* Like renew_dir, on a loop that already has the directory's SSH settings. */
MUST_USE enum rc renew_on(const struct profile *p, struct blocking_loop *loop, uint64_t timeout_ms,
                          struct renew_result *out, struct err *err);

/* Like renew_if_due at any age of the certificate, so that a long-running program follows a
 * rotation. */
void renew_briefly(const struct profile *p, struct blocking_loop *loop);
void renew_quietly(const struct profile *p, struct blocking_loop *loop, uint64_t timeout_ms);

/* Return whether a connection has failed with this text because one side does not know the other's
 * CA. */
bool renew_is_unknown_ca(const char *failure);

/* Check whether the directory's certificate has caused a connection failure with this text. If it
 * has expired, is revoked, is damaged or has missed a rotation, return an error with the cause and
 * the next command. */
MUST_USE enum rc renew_explain(const struct profile *p, const char *failure, struct err *err);

/* Add dir to this account's list of client directories, after `moat join --dir`. */
MUST_USE enum rc renew_remember(const char *dir, struct err *err);

/* Return whether this account has a client directory to renew. */
bool renew_has_dirs(void);

/* Add the default client directory and the remembered ones, which need not exist. */
struct pki_list;
MUST_USE enum rc renew_list_dirs(struct pki_list *dirs, struct err *err);

/* The outcome of renew_all. */
struct renew_summary {
    unsigned failed; /* directories that could not be renewed, or are overdue */
    unsigned next_s; /* how long a loop should wait before its next call */
    bool changed;
    struct err problem; /* the first failure */
};

/* Renew dir or, if dir is NULL, the default client directory and all remembered ones that still
 * exist. Results are printed on standard output, and problems on standard error. If `quiet` is set,
 * unchanged directories are not mentioned. Having no directory at all counts as one failure. */
struct renew_summary renew_all(const char *dir, bool quiet);

/* Store the word of route_word in those directories of renew_all whose CA has signed it. */
MUST_USE enum rc renew_take_route(const char *dir, const char *word, struct err *err);
/* Like renew_all, with renew_moved_dir. A directory of another cluster fails and is not changed. */
struct renew_summary renew_all_moved(const char *dir, const struct slice *endpoints, size_t n);

/* Call renew_all repeatedly until stop_fd becomes readable; with -1, until the process ends. A
 * problem is printed only when it first appears. This can run on a thread of its own. */
void renew_follow(const char *dir, int stop_fd);

/* Return the client URLs of all members, or none if the cluster does not answer in time. Also
 * update the directory's endpoints if it is writable. */
struct url_list renew_ask_members(const struct profile *p, uint64_t timeout_ms,
                                  struct arena *arena);

#endif
