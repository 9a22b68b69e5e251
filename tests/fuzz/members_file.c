/* fuzz: server/reconcile */
/* A members file or a report that can be parsed has the same meaning when it is written again. */
#include "server/reconcile/members_file.h"

#include "core/base/must.h"
#include "server/reconcile/report.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void check_file(struct slice input)
{
    AUTO(members_file_fini) struct members_file file = {0};
    AUTO(members_file_fini) struct members_file again = {0};
    AUTO(buf_fini) struct buf text = {0};
    struct err err = {0};
    if (members_file_parse("members", input, false, &file, &err) != RC_OK) {
        must(file.n == 0 && *err.text);
        return;
    }
    for (size_t i = 0; i < file.n; i++) {
        must(members_file_url(&file, file.v[i].name) == file.v[i].url);
        buf_printf(&text, "\n\"%s\"=\"%s\"", file.v[i].name, file.v[i].url);
    }
    enum rc rc = members_file_parse("members", buf_slice(&text), false, &again, &err);
    must(rc == RC_OK && again.digest == file.digest);
}

static void check_report(struct slice input)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf text = {0};
    struct server_report r;
    struct server_report again;
    if (server_report_read(input, &arena, &r) != RC_OK)
        return;
    must(r.name && r.reason && r.state <= SERVER_REMOVED && r.asker <= ASKER_REMOVED);
    server_report_write(&r, &text);
    enum rc rc = server_report_read(buf_slice(&text), &arena, &again);
    must(rc == RC_OK && again.state == r.state && again.asker == r.asker);
    must(again.digest == r.digest && again.cluster == r.cluster && again.member == r.member);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    check_file(slice_of(data, n));
    check_report(slice_of(data, n));
    return 0;
}
