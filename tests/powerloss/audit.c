#include "audit.h"

#include "core/base/mem.h"
#include "history.h"
#include "server/audit/reader.h"

#include <unistd.h>

#define TRIES    2000
#define RETRY_US 5000

static void on_set(void *arg, int status, struct slice message)
{
    (void)message;
    *(int *)arg = status;
}

/* The request fails until the new cluster has raised its feature level. */
bool audit_everybody(struct grpc *g)
{
    AUTO(buf_fini) struct buf message = {0};
    static int status; /* a call that is still open ends when the connection is closed */
    struct pb_limits_document document = {.audit = true};
    wire_encode(&wire_limits_set_request, &(struct pb_limits_set_request){.document = &document},
                &message);
    for (int i = 0; i < TRIES; i++, usleep(RETRY_US)) {
        grpc_start(g, "/moatpb.Limits/Set", buf_slice(&message), on_set, &status);
        while (grpc_open_calls(g) > 0)
            if (grpc_step(g) != RC_OK)
                return false;
        if (status == 0)
            return true;
    }
    return false;
}

const char *audit_check(const char *dir, int64_t revision)
{
    AUTO(audit_reader_fini) struct audit_reader reader = {0};
    AUTO(mem_free_at) char *path = mem_printf(AUDIT_PATH, dir);
    struct audit_record r;
    uint64_t next = FIRST_REVISION + 1;
    bool audited = false;
    enum rc rc;
    audit_names_add(&reader.files, path);
    while ((rc = audit_reader_next(&reader, &r, NULL)) == RC_OK) {
        if (audit_record_is_gap(&r))
            return "it has a gap line";
        if (r.follows.n > 0)
            return "it has lost its first lines";
        audited = audited || slice_is(r.change.op, "limits-set");
        if (r.change.key.n == 0)
            continue;
        if (r.revision != next)
            return "a revision is missing or doubled";
        next += r.at.part == r.at.parts;
    }
    if (rc != RC_END || reader.flaws > 0 || reader.records == 0)
        return "it fails verification";
    /* If the power failed before anybody was audited, the check's own write is the only one. */
    int64_t logged = (int64_t)next - 1;
    return logged == revision || (!audited && revision <= FIRST_REVISION + 1)
               ? NULL
               : "it does not end at the store's revision";
}
