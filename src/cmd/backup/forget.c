/* Reports are not replicated, so each member is asked. The survey finds the members, and decides
 * which of them may get the password. */
#include "cmd/backup/forget.h"

#include "backup/store/location.h"
#include "cmd/backup/cluster.h"
#include "cmd/backup/settings.h"
#include "core/base/text.h"

#include <stdio.h>
#include <unistd.h>

const char backup_forget_about[] =
    "Makes every member forget the last report of the writer for URL, so that `moat doctor`, the\n"
    "status page and the alerts no longer expect that backup. Stop the writer first, or it "
    "reports\n"
    "again. The backup itself is neither read nor changed. Needs the role root or moat:snapshot.";

struct forgetting {
    struct backup_cluster cluster;
    struct survey *survey;
    struct arena arena;
    struct slice given;     /* the argument */
    struct slice canonical; /* the same target, as a writer names it */
    size_t forgotten;       /* counts of members */
    size_t failed;
    struct pb_backup_forget_response others; /* the last response that names other targets */
};

static const char *shown(struct forgetting *f, struct slice text)
{
    const size_t max = text.n * TEXT_SHOWN_MAX + 1;
    char *out = arena_alloc(&f->arena, max);
    text_show(text, out, max);
    return out;
}

static struct slice canonical_url(struct arena *arena, const char *url)
{
    AUTO(backup_location_fini) struct backup_location target = {0};
    return arena_copy(
        arena, slice_str(backup_location_parse(url, &target, NULL) == RC_OK ? target.url : url));
}

static enum rc ask(struct forgetting *f, const struct survey_server *server, struct slice target,
                   struct pb_backup_forget_response *out)
{
    const struct client_request request = {METHOD_BACKUP_FORGET,
                                           &(struct pb_backup_forget_request){target},
                                           blocking_deadline(f->cluster.timeout_ms)};
    return survey_call(f->survey, server, &request, &f->arena, out, &f->cluster.status);
}

static void complain(struct forgetting *f, const struct survey_member *m, struct slice why)
{
    f->failed++;
    (void)backup_fail(BACKUP_EXIT_FAILED, "member %s may still have the report: %s",
                      shown(f, m->listed->name), shown(f, why));
}

static void forget_at(struct forgetting *f, const struct survey_member *m)
{
    AUTO(buf_fini) struct buf why = {0};
    const struct client_status *status = &f->cluster.status;
    struct pb_backup_forget_response response = {0};
    enum rc rc = ask(f, m->server, f->given, &response);
    if (rc == RC_OK && !response.found && !slice_eq(f->given, f->canonical))
        rc = ask(f, m->server, f->canonical, &response);
    if (rc == RC_OK) {
        f->forgotten += response.found;
        f->others = response.remaining_n > 0 ? response : f->others;
    } else if (*m->server->login_error) {
        complain(f, m, slice_str(m->server->login_error));
    } else if (status->code != GRPC_UNIMPLEMENTED) { /* such a server keeps no reports */
        client_status_print(status, &why);
        buf_append_str(&why, status->explain.n > 0 ? "; " : "");
        buf_append_slice(&why, buf_slice(&status->explain));
        complain(f, m, buf_slice(&why));
    }
}

static int conclude(struct forgetting *f)
{
    if (f->forgotten > 0)
        printf("Removed the report for %s from %zu member%s.\n", shown(f, f->canonical),
               f->forgotten, f->forgotten == 1 ? "" : "s");
    if (f->failed > 0)
        return backup_fail(BACKUP_EXIT_FAILED,
                           "run this command again when every member accepts it; if a password is "
                           "used without TLS, list all members in --endpoints");
    if (f->forgotten > 0)
        return 0;
    (void)backup_fail(BACKUP_EXIT_FAILED, "no member has a report for %s", shown(f, f->canonical));
    for (size_t i = 0; i < f->others.remaining_n; i++)
        fprintf(stderr, "%s  %s\n", i == 0 ? "The members have reports for:\n" : "",
                shown(f, f->others.remaining[i]));
    return BACKUP_EXIT_FAILED;
}

static int forget_everywhere(struct forgetting *f)
{
    struct survey_options options = f->cluster.settings.survey;
    options.timeout_ms = f->cluster.timeout_ms;
    f->survey = survey_new(f->cluster.settings.loop, &options);
    const struct survey_result *r = survey_run(f->survey, SURVEY_STATUS);
    if (!r->reference) {
        const struct survey_server *s = &r->servers[0];
        const char *why = *s->login_error ? s->login_error : *s->cause ? s->cause : s->list_error;
        return backup_fail(BACKUP_EXIT_UNKNOWN, "cannot list the members at %s: %s", s->url,
                           shown(f, slice_str(why)));
    }
    for (size_t i = 0; i < r->members_n; i++) {
        const struct survey_member *m = &r->members[i];
        if (m->answered)
            forget_at(f, m);
        else if (m->server) /* a member without a client URL has never started */
            complain(f, m, slice_str(m->cause));
    }
    return conclude(f);
}

/* The settings of a retired backup may be gone, so backup.yaml is optional. */
static int read_settings(struct backup_session *s)
{
    struct err err = {0};
    const char *given = flag_given(&s->cli->flags, "config");
    const char *path = given ? given : backup_config_find();
    AUTO(backup_keys_fini) struct backup_keys unused = {0};
    const char *cert_key = NULL;
    int status = backup_session_read_keys(s, &unused, &cert_key);
    if (status != 0)
        return status;
    if (path && (given || access(path, R_OK) == 0) &&
        backup_session_read_config(s, path, &err) != RC_OK)
        return backup_fail(BACKUP_EXIT_UNKNOWN, "%s", err.text);
    return backup_session_override(s, cert_key);
}

int moat_backup_forget(struct cli *cli)
{
    struct backup_session session = {0};
    struct forgetting f = {0};
    if (cli->args.n != 1 || !*cli->args.v[0])
        return cli_usage_error(
            cli, "expected one argument: the backup's URL, as `moat doctor` shows it");
    f.given = slice_str(cli->args.v[0]);
    f.canonical = canonical_url(&f.arena, cli->args.v[0]);
    int status = backup_session_begin(&session, cli);
    if (status == 0)
        status = read_settings(&session);
    if (status == 0)
        status = backup_cluster_open(&f.cluster, &session);
    if (status == 0)
        status = forget_everywhere(&f);
    survey_free(f.survey);
    backup_cluster_close(&f.cluster);
    backup_close(&session);
    arena_fini(&f.arena);
    return status;
}
