#include "server/run/bootstrap_request.h"

#include "core/os/clock.h"
#include "net/fetch/get.h"
#include "server/reconcile/contacts.h"
#include "server/reconcile/members_file.h"

/* Ask one server for its cluster ID. On failure, return 0 and put the reason in `why`. */
static uint64_t ask(struct blocking_loop *loop, const struct members_file_entry *server,
                    const struct fetch_get_options *request, struct err *why)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf body = {0};
    AUTO(fetch_endpoint_fini) struct fetch_endpoint at;
    struct server_report report;
    struct err failure = {0};
    fetch_endpoint_parse(slice_str(server->url), &at);
    uint64_t deadline_ns = blocking_deadline(CONTACTS_TIMEOUT_MS);
    enum rc rc = fetch_get(loop, &at, request, deadline_ns, &body, &failure);
    if (rc != RC_OK)
        err_set(&failure, rc, "%s", rc_text(rc));
    else if (server_report_read(buf_slice(&body), &arena, &report) != RC_OK)
        err_set(&failure, RC_MALFORMED, "no report; check that the server uses --members-file");
    else if (report.cluster != 0)
        return report.cluster;
    else
        err_set(&failure, RC_AGAIN, "%s", report.reason);
    err_set(why, RC_AGAIN, "%s (%s): %s", server->name, server->url, failure.text);
    return 0;
}

/* Ask the servers in the members file for their cluster ID. The file is read again on every call,
 * because the operator may correct it in the meantime. */
static enum rc ask_all(const char *path, struct blocking_loop *loop, struct tls *tls,
                       uint64_t *cluster, struct err *why)
{
    const struct fetch_get_options report = {SERVER_REPORT_PATH, .tls = tls};
    const struct fetch_get_options permit = {SERVER_BOOTSTRAP_PATH, SLICE_INIT("{}"), tls};
    AUTO(members_file_fini) struct members_file file;
    struct err reason = {0};
    enum rc rc = members_file_read(path, false, &file, why);
    *cluster = 0;
    for (size_t i = 0; i < file.n && *cluster == 0; i++)
        *cluster = ask(loop, &file.v[i], i == 0 ? &permit : &report, &reason);
    if (rc != RC_OK || *cluster != 0)
        return rc;
    if (members_file_has_expired(&file, os_clock_wall_ms()))
        return err_set(why, RC_TIMEOUT,
                       "no cluster was created, because bootstrap-until in %s has passed", path);
    return err_set(why, RC_AGAIN, "%s", reason.text);
}

enum rc bootstrap_request_run(const struct bootstrap_request *b, uint64_t *cluster, struct err *err)
{
    struct blocking_loop loop;
    struct err shown = {0};
    struct tls *tls = tls_new(&b->tls, err);
    if (!tls)
        return RC_INVALID;
    enum rc rc = blocking_loop_init(&loop, err);
    while (rc == RC_OK) {
        struct err why = {0};
        rc = ask_all(b->members_file, &loop, tls, cluster, &why);
        if (rc != RC_AGAIN) {
            *err = why;
            break;
        }
        if (strcmp(why.text, shown.text) != 0)
            b->on_waiting(why.text);
        shown = why;
        for (uint64_t end_ns = blocking_deadline(CONTACTS_RETRY_MS); blocking_now_ns() < end_ns;)
            (void)blocking_loop_wait(&loop, end_ns, -1);
        rc = RC_OK;
    }
    blocking_loop_fini(&loop);
    tls_destroy(tls);
    return rc;
}
