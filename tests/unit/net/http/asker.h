/* asker - a client that is connected to a lab over memory.
 *
 * It writes a journal of what it receives, one event a line: "greeting", "200 text/plain", "data
 * 3", "trailer x-sum: a", "end", "close ok", "close canceled REFUSED_STREAM unseen", "lost closed:
 * why". */
#ifndef TEST_HTTP_ASKER_H
#define TEST_HTTP_ASKER_H

#include "lab.h"
#include "net/http/client.h"

struct question {
    struct http_source source;
    struct asker *asker;
    struct http_stream *stream;
    size_t left; /* bytes of the request's body to come */
    bool ended;  /* nothing follows what is left */
};

struct asker {
    struct lab *server;
    struct layer_below below;
    struct http_handler handler;
    struct layer *layer; /* NULL: closed */
    bool finished;
    bool woken;
    bool deaf;    /* what comes is not consumed */
    bool curt;    /* the head of an answer is enough: the stream is reset */
    bool open;    /* when a stream was over last, another could have begun */
    size_t heard; /* bytes of answers */
    struct buf journal;
};

/* Nothing is said yet; of the server only its env is used so far. */
void asker_begin(struct asker *a, struct lab *server, unsigned version,
                 const struct http_limits *limits);
void asker_open(struct asker *a, struct lab *server, unsigned version,
                const struct http_limits *limits);
void asker_close(struct asker *a, enum rc why); /* its connection is gone */
/* Send a request, and exchange bytes. q NULL: without a body; else its first bytes exist
 * already. */
void asker_ask(struct asker *a, const char *method, const char *path, struct question *q);
void question_open(struct question *q, struct asker *a); /* for http_client_request itself */
void asker_feed(struct asker *a, struct slice in); /* something else than the server's words */
void asker_pump(struct asker *a);                  /* both ways until nothing moves */
const char *asker_journal(struct asker *a);        /* and clear it */

#endif
