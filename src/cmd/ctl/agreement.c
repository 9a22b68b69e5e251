#include "cmd/ctl/agreement.h"

#include "doctor/cluster/membership.h"
#include "doctor/cluster/survey.h"

#include <stdio.h>

static bool has_status(const struct survey_server *s)
{
    return !s->status_denied && (s->reach == SURVEY_ANSWERED || s->suspended);
}

/* Find the first two servers that belong to different clusters, and replace `out` with a sentence
 * that describes the difference. Returns false if all servers belong to the same cluster. */
static bool find_difference(const struct survey_result *r, struct buf *out)
{
    AUTO(buf_fini) struct buf why = {0};
    buf_clear(out);
    for (const struct survey_server *b = r->servers; b < r->servers + r->servers_n; b++)
        for (const struct survey_server *a = r->servers; a < b; a++)
            if (has_status(a) && has_status(b) &&
                membership_differs(&(struct membership){&a->status, &a->list},
                                   &(struct membership){&b->status, &b->list}, &why)) {
                buf_printf(out, "%s and %s %.*s", a->url, b->url, (int)why.n, (const char *)why.p);
                return true;
            }
    return false;
}

bool agreement_check(struct ctl *ctl, const struct slice *endpoints, size_t n)
{
    AUTO(buf_fini) struct buf difference = {0};
    struct survey_options options = {.connect = ctl->settings, .only_given = true};
    if (n < 2 || ctl_split_user(ctl, "Password: ", &options.connect) != EXIT_OK)
        return true;
    options.connect.endpoints = endpoints;
    options.connect.endpoints_n = n;
    /* 0 selects the default timeout, SURVEY_TIMEOUT_MS. With --command-timeout, an unresponsive
     * endpoint would delay this extra check for too long. */
    options.connect.timeout_ms = 0;
    struct survey *survey = survey_new(&ctl->loop, &options);
    bool differs = find_difference(survey_run(survey, SURVEY_STATUS), &difference);
    /* A leader change between two servers' responses can look like a difference, so query the
     * servers again. */
    if (differs)
        differs = find_difference(survey_run(survey, SURVEY_STATUS), &difference);
    survey_free(survey);
    if (!differs)
        return true;
    fflush(stdout);
    fprintf(stderr,
            "moat: the endpoints do not belong to the same cluster: %.*s; run `member list` on "
            "each, and see docs/howto/troubleshooting.md\n",
            (int)difference.n, (const char *)difference.p);
    return false;
}

bool agreement_check_given(struct ctl *ctl)
{
    return agreement_check(ctl, ctl->settings.endpoints, ctl->settings.endpoints_n);
}
