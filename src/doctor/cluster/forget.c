/* Reports are not replicated, so each member is asked. The survey finds the members, and decides
 * which of them may get the password. */
#include "doctor/cluster/forget.h"

#include "core/base/must.h"

static void complain(struct forgetting *f, const struct survey_member *m, struct slice why)
{
    f->failed++;
    f->on_failure(f, m, why);
}

/* Remove the report with this ID, which may be empty. Returns false if the member has not answered.
 */
static bool ask(struct forgetting *f, const struct survey_member *m, const char *id,
                struct pb_backup_forget_response *out)
{
    must(m->server); /* only a member that has answered is asked */
    AUTO(buf_fini) struct buf why = {0};
    struct client_status *status = &f->cluster.calls.status;
    const struct client_request request = {METHOD_BACKUP_FORGET,
                                           &(struct pb_backup_forget_request){slice_str(id)},
                                           blocking_deadline(f->cluster.settings.timeout_ms)};
    if (survey_call(f->survey, m->server, &request, &f->arena, out, status) == RC_OK)
        return true;
    if (*m->server->login_error) {
        complain(f, m, slice_str(m->server->login_error));
    } else if (status->code != GRPC_UNIMPLEMENTED) { /* such a server keeps no reports */
        client_status_print(status, &why);
        buf_append_str(&why, status->explain.n > 0 ? "; " : "");
        buf_append_slice(&why, buf_slice(&status->explain));
        complain(f, m, buf_slice(&why));
    }
    return false;
}

static bool is_named(const struct forgetting *f, const struct pb_backup_report *r)
{
    char id[BACKUP_REPORT_ID_MAX];
    return slice_is(f->given, backup_report_id(r, id)) || slice_eq(r->target, f->given) ||
           slice_eq(r->target, f->canonical);
}

/* The members can know one backup by several IDs, if some have missed the newer reports. */
static void take_known(struct forgetting *f, const struct pb_backup_forget_response *listed)
{
    for (size_t i = 0; i < listed->remaining_n && i < BACKUP_REPORTS_MAX; i++) {
        const struct pb_backup_report *r = &listed->remaining[i];
        char id[BACKUP_REPORT_ID_MAX];
        char other[BACKUP_REPORT_ID_MAX];
        size_t k = 0;
        backup_report_id(r, id);
        while (k < f->known_n && strcmp(id, backup_report_id(f->known[k], other)) != 0)
            k++;
        if (k == f->known_n)
            f->known[f->known_n++] = r;
    }
}

/* Set f->chosen if the argument names a backup. Returns false if it names several. */
static bool choose(struct forgetting *f)
{
    for (size_t i = 0; i < f->known_n; i++) {
        if (!is_named(f, f->known[i]))
            continue;
        if (f->chosen && !backup_report_same(f->chosen, f->known[i]))
            return false;
        f->chosen = f->known[i];
    }
    return true;
}

static void forget_at(struct forgetting *f, const struct survey_member *m,
                      const struct pb_backup_forget_response *listed)
{
    bool found = false;
    for (size_t i = 0; f->chosen && i < listed->remaining_n; i++) {
        struct pb_backup_forget_response response = {0};
        char id[BACKUP_REPORT_ID_MAX];
        if (backup_report_same(f->chosen, &listed->remaining[i]) &&
            ask(f, m, backup_report_id(&listed->remaining[i], id), &response))
            found = found || response.found;
    }
    f->forgotten += found;
}

bool forget_report(struct forgetting *f, const struct survey_result *r)
{
    f->known = arena_alloc(&f->arena, r->members_n * BACKUP_REPORTS_MAX * sizeof(void *));
    struct pb_backup_forget_response *listed =
        arena_alloc(&f->arena, r->members_n * sizeof(*listed));
    for (size_t i = 0; i < r->members_n; i++) {
        const struct survey_member *m = &r->members[i];
        struct pb_backup_forget_response response = {0};
        listed[i] = response;
        if (m->answered && ask(f, m, "", &response))
            listed[i] = response;
        else if (!m->answered && m->server) /* a member without a client URL has never started */
            complain(f, m, slice_str(m->cause));
        take_known(f, &listed[i]);
    }
    if (!choose(f))
        return false;
    for (size_t i = 0; i < r->members_n; i++)
        forget_at(f, &r->members[i], &listed[i]);
    return true;
}
