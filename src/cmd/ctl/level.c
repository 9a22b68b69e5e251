/* level - the command level, which shows or raises the cluster's feature level. */
#include "cmd/ctl/print.h"
#include "doctor/cluster/switch_summary.h"

#include <inttypes.h>
#include <stdio.h>

static void print_member(const struct pb_level_member *m)
{
    printf("%16" PRIx64 "  ", m->id);
    print_slice(m->name.n > 0 ? m->name : SLICE_LIT("(not started)"));
    if (m->supported_level == 0) {
        printf("  not connected\n");
        return;
    }
    printf("  supports level %" PRIu64, m->supported_level);
    if (m->release.n > 0)
        printf(" (moat %.*s or later)", (int)m->release.n, (const char *)m->release.p);
    printf("\n");
}

static void print_switch(const struct pb_level_response *r)
{
    AUTO(switch_summary_fini) struct switch_summary summary = {0};
    struct buf out = {0};
    switch_summarize_level(r, &summary);
    switch_summary_print(&summary, &out);
    cli_print(&out, stdout);
}

static void print_level(const struct ctl *ctl, const void *reply)
{
    const struct pb_level_response *r = reply;
    uint64_t common = UINT64_MAX;
    (void)ctl;
    if (r->switching) {
        print_switch(r);
        return;
    }
    printf("Feature level %" PRIu64 ": moat %.*s and later can run this cluster.\n", r->level,
           (int)r->release.n, (const char *)r->release.p);
    for (size_t i = 0; i < r->members_n; i++) {
        print_member(&r->members[i]);
        if (r->members[i].supported_level < common)
            common = r->members[i].supported_level;
    }
    if (r->waiting_n == 0)
        return;
    printf("These protections are off until the cluster's feature level is raised:\n");
    for (size_t i = 0; i < r->waiting_n; i++)
        printf("  level %" PRIu64 ": %.*s\n", r->waiting[i].level, (int)r->waiting[i].description.n,
               (const char *)r->waiting[i].description.p);
    if (common > r->level)
        printf("After the feature level is raised, moat %.*s cannot run this cluster. To raise the "
               "level, run:\n"
               "  moat ctl level raise %" PRIu64 "\n",
               (int)r->release.n, (const char *)r->release.p, common);
    else
        printf("The feature level can be raised when every member is upgraded and connected.\n");
}

static int call_and_print(struct ctl *ctl, enum wire_method_id method, const void *request)
{
    static const struct print_form form = {.message = &wire_level_response, .simple = print_level};
    struct pb_level_response reply;
    int code = ctl_connect(ctl);
    if (code != EXIT_OK)
        return code;
    /* Reject unsupported formats before the call. Otherwise `level raise` would change the level
     * and then report a failure. */
    if (ctl->format == FORMAT_FIELDS || ctl->format == FORMAT_TABLE)
        return print_unsupported(ctl->format == FORMAT_FIELDS ? "fields" : "table");
    if (ctl_try(ctl, method, request, &reply) == RC_OK)
        return print_reply(ctl, &form, &reply);
    if (ctl->calls.status.code == GRPC_UNIMPLEMENTED)
        return cli_fail(
            EXIT_ERROR,
            "the endpoint does not report a cluster level (feature level): the server is etcd, or "
            "moat 0.2 or older (feature level 3); use --endpoints to select an upgraded member, or "
            "run `moat doctor` for the state of a switch from etcd");
    return ctl_call_failed(ctl, EXIT_ERROR, NULL);
}

int cmd_level(struct ctl *ctl)
{
    struct err unused = {0};
    int64_t level = 0;
    if (ctl->args.n == 0)
        return call_and_print(ctl, METHOD_LEVEL_GET, &(struct pb_level_request){0});
    if (ctl->args.n != 2 || !slice_eq(ctl_arg(ctl, 0), SLICE_LIT("raise")) ||
        ctl_number_arg(ctl->args.v[1], VALUE_ONES, &level, &unused) != RC_OK || level < 1)
        return cli_fail(EXIT_BAD_ARGS,
                        "expected `level`, or `level raise N` where N is the new feature level");
    return call_and_print(ctl, METHOD_LEVEL_RAISE,
                          &(struct pb_level_raise_request){(uint64_t)level});
}
