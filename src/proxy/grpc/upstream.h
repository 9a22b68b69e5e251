/* upstream - the connections to the cluster, and the calls on them, which are called legs.
 *
 * One endpoint is used at a time (etcd/client/connector.h). Before any client's call goes on a
 * connection, that is greeted: does it lead back to this proxy, and does it believe whom the proxy
 * speaks for?
 *
 * The first connection carries the legs that end by themselves. Legs that may last, or be canceled,
 * go on further ones to the same endpoint, called sides. A server limits both the open streams and
 * the cancels of a connection: no side gets more than it bears, and none of this holds up a write.
 *
 * A leg waits until there is a connection for it. All its callbacks run within uplink_turn, or from
 * a timer; never within a call of a function of this header. */
#ifndef MOAT_PROXY_GRPC_UPSTREAM_H
#define MOAT_PROXY_GRPC_UPSTREAM_H

#include "etcd/client/connector.h"
#include "proxy/grpc/caller.h"

#define UPLINK_ENDPOINTS_MAX 64u   /* that are taken from the list of members */
#define UPLINK_DIAL_MS       3000u /* for one endpoint of several to answer */
#define UPLINK_GREETING_MS   5000u
#define UPLINK_WAIT_MS       7000u /* of a call, for any endpoint */
#define UPLINK_REST_MS       250u  /* after a greeting that has failed */
#define UPLINK_SIDES_MAX     64u
/* A side's open legs and its recent cancels together. A member that stands still later reads all
 * cancels at once: after half a minute these are still below its HTTP_RESETS_MAX. */
#define UPLINK_SIDE_LEGS_MAX 2000u
#define UPLINK_CANCEL_MS     4u /* so often one of a side's cancels stops counting */
/* The greeting is a health check of a service with this name, to which each proxy on its way adds
 * its own ID. */
#define UPLINK_PROBE "moat.grpc-proxy"
#define UPLINK_LOOP  "grpc-proxy: the endpoints lead back to this proxy"

struct uplink_options {
    struct io_loop *loop;
    const struct slice *endpoints; /* at least one */
    size_t endpoints_n;
    struct tls *tls;  /* for those with TLS, … */
    bool secure;      /* … and for those without a scheme */
    const char *cert; /* the file of the certificate that is shown; "": none */
    const char *name; /* its common name; "": none */
    uint64_t keepalive_ms;
    uint64_t keepalive_timeout_ms;
    size_t recv_max;
    /* The first endpoint that has answered must not be used, which is a mistake in the setup. */
    void (*refused)(void *arg, const char *sentence);
    void *arg;
};

enum uplink_state { UPLINK_DOWN, UPLINK_GREETING, UPLINK_READY };

struct greeting {
    struct client_call *probe; /* NULL: it is not under way */
    struct client_call *version;
    bool believed; /* the server takes our word for who the client is */
};

struct uplink {
    struct uplink_options opt;
    struct env *env;
    struct client_options client;
    struct connector connector;
    enum uplink_state state;
    char id[18];   /* a comma, and random digits */
    unsigned turn; /* the connector's, of which state speaks */
    struct greeting greeting;
    struct timer limit; /* of the greeting, or of the rest after it */
    struct timer patience;
    struct list sides;
    struct side *next_side;  /* is being connected or greeted; NULL: none */
    struct timer side_limit; /* of that, or of the rest after it has failed */
    struct timer side_retry; /* while legs wait for room on a side */
    struct list waiting;     /* legs, the oldest first */
    struct list lasting;     /* … those for a side */
    struct list probes;      /* legs that do not wait for the greeting */
    struct list open;
    struct list due; /* open ones with news */
    struct err trouble;
    bool served; /* some endpoint has been ready */
    bool stirred;
};

void uplink_init(struct uplink *up, const struct uplink_options *opt);
void uplink_fini(struct uplink *up); /* all legs are closed */
void uplink_turn(struct uplink *up);
/* Use these endpoints from now on; at least one. They are copied. */
void uplink_replace(struct uplink *up, const struct slice *endpoints, size_t n);
/* The one in use, or being tried. */
const struct fetch_endpoint *uplink_endpoint(const struct uplink *up);

struct leg;
struct leg_ops {
    void (*opened)(struct leg *l); /* l->call is there: send */
    void (*news)(struct leg *l);   /* it may have messages, or be over */
    /* No endpoint was ready in time, or the client has gone. The leg is closed. */
    void (*failed)(struct leg *l, const struct client_status *status);
    /* Another endpoint is in use now; the call goes on at the old one. May be NULL. */
    void (*left_behind)(struct leg *l);
};

struct leg {
    struct uplink *up;
    const struct leg_ops *ops;
    const struct wire_method *method;
    struct caller who;
    const struct rpc_call *client; /* nothing is sent once it has gone; may be NULL */
    bool probe;                    /* another proxy's greeting, which may be part of our own */
    bool lasts;                    /* it may wait for ever, or be closed before its end */
    struct client_call *call;      /* NULL: not open */
    struct side *side;             /* of that call; NULL: the first connection */
    unsigned failures;             /* in a row; its owner clears them */
    bool active;                   /* from leg_open to leg_close */
    struct list link;
    struct list due;
    struct timer pause;
    uint64_t since_ns;
};

/* The first seven fields are set, and the others zero at the first time. */
void leg_open(struct leg *l);
void leg_close(struct leg *l); /* cancels its call; harmless if it is not active */
void leg_wake(struct leg *l);  /* have news called */
/* Its call has ended with an error. Open it again, at another endpoint if this one cannot serve,
 * provided that no server has seen it, or that it is repeatable. False: the error stands. */
bool leg_recover(struct leg *l, bool repeatable);
/* Open it again at another endpoint, as this one is of no use. False: all were tried. */
bool leg_shun(struct leg *l);

#endif
