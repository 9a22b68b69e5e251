/* lab - a certificate in files, and two ends of a connection that talk over memory. */
#ifndef TEST_TLS_LAB_H
#define TEST_TLS_LAB_H

#include "net/tls/layer.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* One end of the connection: the owner of its socket, and the layer above TLS. */
struct end {
    struct layer_below below;
    struct layer above;
    struct layer *layer; /* NULL: closed */
    bool finished;       /* asked for, or feed failed */
    bool paused;         /* nothing is fed */
    bool ended;          /* the layer above, with lab_half, has heard so */
    enum rc why;         /* of its end */
    bool ready;
    char protocol[16];
    char name[64];
    char failed[256]; /* on_fail's */
    enum tls_fault fault;
    enum tls_cause cause;
    char shown[256];      /* the subject of the refused certificate */
    const char *lost_why; /* the layer above: its below->why at close */
    enum rc closed;       /* the layer above: close's */
    struct buf say;       /* to be emitted by the layer above */
    struct buf heard;     /* fed to it */
    struct buf kept;      /* lab_carry's, of what it says */
};

struct lab {
    char dir[64];
    char *cert; /* for server.example and 127.0.0.1, common name common.example; its own CA */
    char *key;
    char *crl;       /* lab_revoke's */
    struct env *env; /* of further ends; or NULL */
    struct lab_worker {
        struct workers workers;
        struct job *job; /* NULL: it has none */
        pthread_t thread;
    } worker; /* for such an env: a thread for each job; one at a time */
    struct tls *tls[2];
    struct end ends[2]; /* client, server */
};

/* For a layer above that knows of half a connection. */
extern const struct layer_ops lab_half;

#define LAB_CLIENT 0
#define LAB_SERVER 1

void lab_open(struct lab *l);
void lab_close(struct lab *l);
/* Write a list of revoked certificates, which expired yesterday, with this serial number (the lab's
 * certificate has 1); its name. */
char *lab_revoke(struct lab *l, long serial, bool der);
/* Connect anew: a server with these options (NULL: the lab's certificate, h2) and a client for that
 * host; and talk. */
void lab_connect(struct lab *l, const struct tls_options *server, const struct tls_options *client,
                 const char *host);
void lab_begin(struct lab *l, unsigned which, const struct tls_options *opt, const char *host);
void lab_join(struct lab *l, unsigned which, const char *host); /* another one, with its tls */
/* Carry what one end says to the other, without its last bytes, which stay there. */
void lab_carry(struct end *from, struct end *to, size_t keep);
void lab_talk(struct lab *l);             /* until nothing moves, nor does the worker work */
void lab_join_worker(struct lab *l);      /* it has a job, whose outcome comes back */
void lab_end(struct end *e, enum rc why); /* its connection is gone */
void lab_hang_up(struct lab *l);

#endif
