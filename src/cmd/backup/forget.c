#include "cmd/backup/forget.h"

#include "backup/store/location.h"
#include "cmd/backup/cluster.h"
#include "cmd/backup/settings.h"
#include "core/base/text.h"
#include "doctor/cluster/forget.h"

#include <stdio.h>
#include <unistd.h>

const char backup_forget_about[] =
    "Makes every member forget the last report of the writer for URL, so that `moat doctor`, the\n"
    "status page and the alerts no longer expect that backup. Stop the writer first, or it\n"
    "reports again. If several backups have the same URL, give the ID that `moat doctor` shows.\n"
    "The backup itself is neither read nor changed. Needs the role root or moat:snapshot.";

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

static void complain(struct forgetting *f, const struct survey_member *m, struct slice why)
{
    (void)backup_fail(BACKUP_EXIT_FAILED, "member %s may still have the report: %s",
                      shown(f, m->listed->name), shown(f, why));
}

static int list_known(struct forgetting *f)
{
    char id[BACKUP_REPORT_ID_MAX];
    for (size_t i = 0; i < f->known_n; i++)
        fprintf(stderr, "%s  %s  %s (writer on %s)\n",
                i == 0 ? "The members have reports for:\n" : "", backup_report_id(f->known[i], id),
                shown(f, f->known[i]->target), shown(f, f->known[i]->host));
    return BACKUP_EXIT_FAILED;
}

static int conclude(struct forgetting *f)
{
    if (f->forgotten > 0)
        printf("Removed the report for %s from %zu member%s.\n", shown(f, f->chosen->target),
               f->forgotten, f->forgotten == 1 ? "" : "s");
    if (f->failed > 0)
        return backup_fail(BACKUP_EXIT_FAILED,
                           "run this command again when every member accepts it; if a password is "
                           "used without TLS, list all members in --endpoints");
    if (f->forgotten > 0)
        return 0;
    (void)backup_fail(BACKUP_EXIT_FAILED, "no member has a report for %s", shown(f, f->given));
    return list_known(f);
}

static int forget_everywhere(struct forgetting *f)
{
    const struct survey_options options = {.connect = f->cluster.settings};
    f->survey = survey_new(&f->cluster.loop, &options);
    const struct survey_result *r = survey_run(f->survey, SURVEY_STATUS);
    if (!r->reference) {
        const struct survey_server *s = &r->servers[0];
        const char *why = *s->login_error ? s->login_error : *s->cause ? s->cause : s->list_error;
        return backup_fail(BACKUP_EXIT_UNKNOWN, "cannot list the members at %s: %s", s->url,
                           shown(f, slice_str(why)));
    }
    if (!forget_report(f, r)) {
        (void)backup_fail(BACKUP_EXIT_FAILED,
                          "several backups have the URL %s, so no report was removed; give the ID "
                          "of one instead: moat backup forget ID",
                          shown(f, f->canonical));
        return list_known(f);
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
    struct forgetting f = {.on_failure = complain};
    if (cli->args.n != 1 || !*cli->args.v[0])
        return cli_usage_error(
            cli, "expected one argument: the backup's URL or ID, as `moat doctor` shows it");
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
    connect_close(&f.cluster);
    backup_close(&session);
    arena_fini(&f.arena);
    return status;
}
