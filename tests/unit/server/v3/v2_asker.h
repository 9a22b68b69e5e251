/* v2_asker - clients of the v2 API, each with one request, who read nothing until they leave. */
#ifndef MOAT_TESTS_V2_ON_ASKER_H
#define MOAT_TESTS_V2_ON_ASKER_H

#include "core/base/base64.h"
#include "server/v3/inner.h"
#include "users.h"

/* A request on a connection of its own. */
struct asker {
    struct layer_below below;
    struct layer *layer;
};

static inline void on_wake(struct layer_below *below)
{
    (void)below;
}

static inline void on_pause(struct layer_below *below, bool paused)
{
    (void)below;
    (void)paused;
}

/* who: NAME:PASSWORD, or NULL. */
static inline void ask(struct lab *l, struct asker *a, const char *line, const char *who,
                       const char *body)
{
    struct buf text = {0};
    buf_printf(&text, "%s HTTP/1.1\r\nHost: a\r\nContent-Length: %zu", line, strlen(body));
    if (who)
        buf_append_str(&text, "\r\nAuthorization: Basic ");
    base64_encode(slice_str(who ? who : ""), &text);
    buf_printf(&text, "\r\n\r\n%s", body);
    a->below = (struct layer_below){on_wake, on_pause, on_wake};
    a->layer = http_conn_new(
        &(struct http_options){.env = &l->env, .handler = api_handler(l->api, RPC_PROTOCOLS_ALL)});
    a->layer->below = &a->below;
    assert_int_equal(a->layer->ops->feed(a->layer, buf_slice(&text)), RC_OK);
    buf_fini(&text);
    lab_run(l);
}

/* Hang up. Returns the status of the answer, which must have that text; 0: none has come. */
static inline unsigned long leave_with(struct asker *a, const char *text)
{
    struct buf out = {0};
    (void)!a->layer->ops->emit(a->layer, &out, 4096);
    buf_append_u8(&out, 0);
    unsigned long status = out.n > 12 ? strtoul((const char *)out.p + 9, NULL, 10) : 0;
    assert_non_null(strstr((const char *)out.p, text));
    buf_fini(&out);
    a->layer->ops->close(a->layer, RC_END);
    return status;
}

static inline unsigned long leave(struct asker *a)
{
    return leave_with(a, "");
}

static inline unsigned long status_of(struct lab *l, const char *line, const char *who,
                                      const char *body)
{
    struct asker a;
    ask(l, &a, line, who, body);
    lab_pass_ms(l, 500); /* the first write of v2 waits for storage */
    return leave(&a);
}

#define PUT_ROOT "PUT /v2/auth/users/root"

static inline void open_with_root(struct lab *l)
{
    lab_open(l, NULL);
    l->services.v2.listeners = V2_ON_LOCAL | V2_ON_PLAIN;
    assert_int_equal(status_of(l, PUT_ROOT, "", "{\"user\":\"root\",\"password\":\"pw\"}"), 201);
    assert_int_equal(status_of(l, "PUT /v2/auth/enable", "", ""), 200);
}

#endif
