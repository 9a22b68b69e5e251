/* The methods Report, List and Forget of moatpb.Backup. They use only this member's reports
 * (server/v3/backup_reports.h), so they need no quorum. The method Meta is in snapshot.c. */
#include "server/v3/inner.h"

void serve_backup_report(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_backup_report_request r;
    if (!api_decode(call, &wire_backup_report_request, message, &r))
        return;
    struct pb_response_header header = api_header(a);
    const char *invalid = backup_report_check(r.report);
    if (invalid)
        rpc_fail(call, GRPC_INVALID_ARGUMENT, "moat: invalid backup report", invalid);
    else if (!backup_reports_put(a->backups, r.report))
        rpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "moat: too many backups",
                 "this member already has reports for 16 backups; remove one that is no longer "
                 "used with: moat backup forget URL");
    else
        api_reply(call, &wire_backup_report_response,
                  &(struct pb_backup_report_response){.header = &header});
}

void serve_backup_list(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_response_header header = api_header(a);
    struct pb_backup_list_response out = backup_reports_list(a->backups);
    (void)message;
    out.header = &header;
    api_reply(call, &wire_backup_list_response, &out);
}

void serve_backup_forget(void *arg, struct rpc_call *call, struct slice message)
{
    struct api *a = arg;
    struct pb_backup_forget_request r;
    if (!api_decode(call, &wire_backup_forget_request, message, &r))
        return;
    struct pb_response_header header = api_header(a);
    struct pb_backup_report remaining[BACKUP_REPORTS_MAX];
    struct pb_backup_forget_response out = {.header = &header,
                                            .found = backup_reports_forget(a->backups, r.id),
                                            .remaining = remaining};
    const struct pb_backup_list_response list = backup_reports_list(a->backups);
    for (size_t i = 0; i < list.reports_n; i++) {
        const struct pb_backup_report *kept = &list.reports[i];
        remaining[out.remaining_n++] = (struct pb_backup_report){.target = kept->target,
                                                                 .host = kept->host,
                                                                 .marker_id = kept->marker_id,
                                                                 .writer_id = kept->writer_id};
    }
    if (out.found)
        log_info(a->opt.env->log, "backup.forgotten", "id", BYTES(r.id));
    api_reply(call, &wire_backup_forget_response, &out);
}
