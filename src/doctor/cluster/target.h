/* target - the survey's connections to one client URL, and the questions of one run.
 *
 * Nothing blocks: after each event, the survey calls target_advance and asks what has become
 * possible. Each question is asked at most once in a run, and again only after a login. */
#ifndef MOAT_DOCTOR_CLUSTER_TARGET_H
#define MOAT_DOCTOR_CLUSTER_TARGET_H

#include "doctor/cluster/handshake.h"
#include "doctor/cluster/survey.h"
#include "net/fetch/request.h"

enum question_id {
    ASK_LOGIN,
    ASK_STATUS,
    ASK_MEMBERS,
    ASK_READ, /* any linearizable request */
    ASK_STATUS_AGAIN,
    ASK_DIAGNOSIS,
    ASK_BACKUPS,
    ASK_HASH,
    ASK_AUTH,
    ASK_AUTH_BY_LOGIN, /* for etcd 3.4, which has no AuthStatus */
    ASK_OWN_USER,
    ASK_USERS,
    ASK_CERTIFICATES,
    ASK_LEARNER_MARKS,
    ASK_CA_KEYS,
    ASK_LEVEL,
    ASK_EXTRA, /* survey_call */
    ASK_COUNT,
};

enum question_state { QUESTION_UNASKED, QUESTION_OPEN, QUESTION_AWAITS_LOGIN, QUESTION_OVER };

struct question {
    enum question_state state;
    enum wire_method_id method;
    struct buf request;
    struct client_call *call;
    bool with_token;
    struct buf answer;
    bool answered;
    struct client_status status; /* once it is over */
    void *response;              /* in the run's arena; NULL unless the call has succeeded */
    uint64_t sent_ns;
    uint64_t took_ns;
};

/* What all targets of a survey share. */
struct target_shared {
    struct io_loop *loop;
    const struct survey_options *opt;
    struct tls *grpc_tls; /* NULL until a target needs TLS, or if tls_error says why not */
    struct tls *page_tls;
    struct err tls_error;
    bool given_tls;     /* one of the endpoints uses TLS */
    struct arena arena; /* of the current run */
    uint64_t deadline_ns;
    /* A server has rejected the password. Trying it again would lock the user out. */
    struct err login_refusal;
};

struct target {
    struct target_shared *shared;
    struct fetch_endpoint at;
    bool given;
    struct client_conn *conn;
    uint64_t dialed_ns;
    struct buf token;
    bool page_with_token; /* the request for the metrics carries the token */
    bool auth_is_off;     /* the login was refused because authentication is off */
    bool refuses_backups; /* the server will not list the reports of backup writers */
    struct list idle_pages;
    struct handshake handshake;

    /* The current run. */
    bool connected;
    struct err failure; /* of the connection */
    struct question questions[ASK_COUNT];
    struct fetch_request *page; /* /metrics */
    struct fetch_request *v2_page;
    uint64_t page_sent_ns;
    uint64_t page_took_ns; /* 0 until the response has begun */
};

struct target *target_new(struct target_shared *shared, struct slice url, bool given);
void target_free(struct target *t);

/* Forget the last run, and connect if necessary. */
void target_begin(struct target *t);
void target_advance(struct target *t); /* collects what has arrived */
bool target_is_waiting(const struct target *t);
/* Give up on whatever has not been answered. */
void target_end(struct target *t);

/* Send a request, unless this question has been asked or there is no connection. */
void target_ask(struct target *t, enum question_id id, enum wire_method_id method,
                const void *request);
void target_forget(struct target *t, enum question_id id); /* allows asking again */
void target_fetch_metrics(struct target *t);
void target_fetch_v2(struct target *t); /* reads a key that does not exist */

/* Return true if the password or token may be sent to this server. */
bool target_is_trusted(const struct target *t);
/* Return true if the server has closed the gRPC connection. A member that is repairing its database
 * does that, and only its metrics show the reason. */
bool target_was_dropped(const struct target *t);
/* Return true if the server has refused the question because of who asked. */
bool question_is_denied(const struct question *q);

#endif
