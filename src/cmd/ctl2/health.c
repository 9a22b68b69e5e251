/* health - the v2 etcdctl command cluster-health. It gets the member list from the endpoints, then
 * requests /health from each member's own client URLs. */
#include "cmd/ctl/process.h"
#include "cmd/ctl2/inner.h"
#include "core/text/outbound.h"
#include "net/fetch/request.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#define PAUSE_S         10u
#define HEALTH_PAGE_MAX (64u << 10)

/* Parse the /health response. etcd sends "health" as the string "true"; its earliest versions sent
 * a JSON boolean. */
static enum rc read_health(struct slice page, bool *healthy, struct err *why)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(client_v2_failure_fini) struct client_v2_failure failure = {0};
    struct client_v2_json j = {.lex.all = page, .arena = &arena};
    struct slice name;
    for (bool first = true; client_v2_json_member(&j, &first, &name);) {
        if (!slice_eq_fold(name, SLICE_LIT("health")))
            client_v2_json_skip(&j);
        else if (json_peek(&j.lex) == '"')
            *healthy = slice_eq(client_v2_json_text(&j), SLICE_LIT("true"));
        else
            *healthy = client_v2_json_bool(&j);
    }
    enum rc rc = client_v2_json_end(&j, &failure);
    return rc == RC_OK ? rc : err_set(why, rc, "%s", (const char *)failure.text.p);
}

/* Fetch /health from `url`. Returns RC_CANCELED on SIGINT. */
static enum rc fetch_health(struct ctl2 *c, const char *url, bool *healthy, struct err *why)
{
    const struct fetch_request_options opt = {.method = "GET",
                                              .target = SLICE_LIT("/health"),
                                              .response_max = HEALTH_PAGE_MAX,
                                              .tls = c->options.tls,
                                              .server_name = c->options.server_name};
    uint64_t deadline_ns = ctl2_asking(c).deadline_ns;
    AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
    fetch_endpoint_parse(slice_str(url), &at);
    struct fetch_request *x = fetch_request_new(c->loop.io, &at, &opt);
    enum rc rc = RC_OK;
    while (rc == RC_OK && x->rc == RC_AGAIN && blocking_now_ns() < deadline_ns)
        rc = blocking_loop_wait(&c->loop, deadline_ns, c->loop.stop_fd) ? RC_CANCELED : RC_OK;
    if (rc == RC_OK && x->rc == RC_OK)
        rc = read_health(buf_slice(&x->body), healthy, why);
    else if (rc == RC_OK)
        rc = err_set(why, RC_CLOSED, "Get \"%s/health\": %s", url,
                     x->rc == RC_AGAIN ? "context deadline exceeded" : x->why.text);
    fetch_request_free(x);
    return rc;
}

/* Check one member, using the first of its client URLs that answers. Returns RC_OK if the member is
 * healthy. */
static enum rc check_member(struct ctl2 *c, const struct client_v2_member *m)
{
    const char *id = (const char *)m->id.p;
    const struct client_v2_texts urls = {m->client_urls.v,
                                         outbound_usable_urls(m->client_urls.v, m->client_urls.n)};
    for (size_t i = 0; i < urls.n; i++) {
        const char *url = (const char *)urls.v[i].p;
        struct err why = {0};
        bool healthy = false;
        enum rc rc = fetch_health(c, url, &healthy, &why);
        if (rc == RC_CANCELED)
            return rc;
        if (rc == RC_OK) {
            const char *is = healthy ? "healthy" : "unhealthy";
            printf("member %s is %s: got %s result from %s\n", id, is, is, url);
            return healthy ? RC_OK : RC_CLOSED;
        }
        printf("failed to check the health of member %s on %s: %s\n", id, url, why.text);
    }
    if (urls.n == 0) {
        printf("member %s is unreachable: no available published client urls\n", id);
    } else {
        printf("member %s is unreachable: [", id);
        ctl2_print_list(urls, " ");
        printf("] are all unreachable\n");
    }
    return RC_CLOSED;
}

/* Check every member. Returns RC_OK if all members are healthy. */
static enum rc check_all(struct ctl2 *c, const struct client_v2_members *members)
{
    size_t healthy = 0;
    for (size_t i = 0; i < members->n; i++) {
        enum rc rc = check_member(c, &members->v[i]);
        if (rc == RC_CANCELED)
            return rc;
        healthy += rc == RC_OK;
        fflush(stdout);
    }
    printf("cluster is %s\n", healthy == members->n ? "healthy"
                              : healthy == 0        ? "unavailable"
                                                    : "degraded");
    return healthy == members->n ? RC_OK : RC_CLOSED;
}

static void check_forever(struct ctl2 *c, const struct client_v2_members *members)
{
    c->loop.stop_fd = ctl_signals_fd((const int[]){SIGINT}, 1);
    for (bool stop = false; !stop && check_all(c, members) != RC_CANCELED;) {
        uint64_t next_ns = blocking_now_ns() + (uint64_t)PAUSE_S * NS_PER_S;
        printf("\nnext check after %u second...\n\n", PAUSE_S);
        stop = fflush(stdout) != 0;
        while (!stop && blocking_now_ns() < next_ns)
            stop = blocking_loop_wait(&c->loop, next_ns, c->loop.stop_fd);
    }
    close(c->loop.stop_fd);
}

int ctl2_cluster_health(struct ctl2 *c)
{
    struct client_v2_members members;
    int code = ctl2_connect(c, false);
    if (code != EXIT2_OK)
        return code;
    struct client_v2_members_call asking = ctl2_asking(c);
    /* Each unresponsive endpoint can use up head_timeout_ms. Extend the deadline by that time for
     * each endpoint after the first, so that every endpoint can be tried. */
    if (c->options.head_timeout_ms > 0)
        for (size_t i = 1; client_v2_endpoint(c->client, i); i++)
            asking.deadline_ns += c->options.head_timeout_ms * NS_PER_MS;
    if (client_v2_members_list(&asking, &members) != RC_OK) {
        puts("cluster may be unhealthy: failed to list members");
        return ctl2_error(c, EXIT2_SERVER_ERROR);
    }
    for (size_t i = 0; i < members.n; i++)
        for (size_t k = 0; code == EXIT2_OK && k < members.v[i].client_urls.n; k++)
            code = ctl2_prepare_tls(c, (const char *)members.v[i].client_urls.v[k].p);
    if (code != EXIT2_OK)
        return code;
    if (!flag_bool(c->flags, "forever"))
        return check_all(c, &members) == RC_OK ? EXIT2_OK : EXIT2_NOT_HEALTHY;
    check_forever(c, &members);
    return EXIT2_OK;
}
