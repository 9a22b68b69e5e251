#include "access/cluster/pipeline.h"

struct flight {
    struct client_unary *call;
    void *response;
};

static enum rc finish(struct calls *c, const struct flight *f, struct arena *arena)
{
    struct blocking_loop *loop = client_loop_of(c->client);
    uint64_t deadline_ns = blocking_deadline(c->timeout_ms ? c->timeout_ms : CALLS_TIMEOUT_MS);
    enum rc rc;
    while ((rc = client_unary_next(f->call, arena, f->response, &c->status)) == RC_AGAIN) {
        if (blocking_now_ns() >= deadline_ns) {
            client_status_set(&c->status, GRPC_DEADLINE_EXCEEDED, "context deadline exceeded");
            return RC_TIMEOUT;
        }
        if (blocking_loop_wait(loop, deadline_ns, loop->stop_fd))
            return RC_CANCELED;
    }
    return rc;
}

enum rc access_pipeline_run(struct calls *c, const struct access_pipeline *p)
{
    struct flight flights[ACCESS_PIPELINE_MAX];
    size_t begun = 0;
    enum rc rc = RC_OK;
    for (size_t done = 0; done < (rc == RC_OK ? p->n : begun); done++) {
        for (; rc == RC_OK && begun < p->n && begun - done < ACCESS_PIPELINE_MAX; begun++) {
            struct flight *next = &flights[begun % ACCESS_PIPELINE_MAX];
            next->call = p->begin(p->arg, begun, &next->response);
        }
        const struct flight *oldest = &flights[done % ACCESS_PIPELINE_MAX];
        if (rc == RC_OK)
            rc = finish(c, oldest, p->arena);
        client_unary_free(oldest->call);
    }
    return rc;
}
