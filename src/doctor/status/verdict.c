#include "doctor/status/verdict.h"

#include "doctor/status/html.h"

#include <stdio.h>

static size_t quorum(const struct view *v)
{
    return v->voters / 2 + 1;
}

/* Start a verdict whose detail counts the voters. `first` precedes the count. */
static struct verdict counted(const struct view *v, enum verdict_level level, const char *state,
                              const char *first)
{
    struct verdict out = {.level = level, .state = state};
    const char *space = *first ? " " : "";
    if (v->voters == 0)
        snprintf(out.detail, sizeof(out.detail), "%s%sThe member list is not available.", first,
                 space);
    else if (v->voters == 1 && v->voters_answering == 1)
        snprintf(out.detail, sizeof(out.detail), "%s%sThe cluster has a single voting member.",
                 first, space);
    else if (v->voters_joining > 0 && v->voters_answering + v->voters_joining == v->voters)
        snprintf(out.detail, sizeof(out.detail), "%s%sOf %zu voting members, %zu %s still joining.",
                 first, space, v->voters, v->voters_joining, v->voters_joining == 1 ? "is" : "are");
    else if (v->voters_answering == v->voters)
        snprintf(out.detail, sizeof(out.detail), "%s%sAll %zu voting members answer.", first, space,
                 v->voters);
    else
        snprintf(out.detail, sizeof(out.detail),
                 "%s%sOnly %zu of %zu voting member%s answer%s, and a quorum needs %zu.", first,
                 space, v->voters_answering, v->voters, html_plural(v->voters),
                 v->voters_answering == 1 ? "s" : "", quorum(v));
    return out;
}

static struct verdict failing(const struct view *v, const char *state, const char *first)
{
    struct verdict out = counted(v, VERDICT_BAD, state, first);
    snprintf(out.consequence, sizeof(out.consequence), "Writes fail.");
    return out;
}

/* Return how many more voters can fail, whichever they are. A quorum must be working. */
static size_t spare_voters(const struct view *v)
{
    const size_t spare = v->voters_working - quorum(v);
    const size_t fatal = v->network.fatal_loss;
    return fatal > 0 && fatal <= spare ? fatal - 1 : spare;
}

static struct verdict healthy(const struct view *v)
{
    struct verdict out = counted(v, VERDICT_GOOD, "Healthy", "");
    size_t spare = spare_voters(v);
    if (view_has_outbound(v) && !v->network.analysed)
        snprintf(out.consequence, sizeof(out.consequence), "Serves requests.");
    else if (v->network.fatal_loss == 1)
        snprintf(out.consequence, sizeof(out.consequence), "Has a single point of failure.");
    else if (spare == 0)
        snprintf(out.consequence, sizeof(out.consequence), "Stops if 1 member fails.");
    else
        snprintf(out.consequence, sizeof(out.consequence), "Can lose %zu member%s.", spare,
                 html_plural(spare));
    return out;
}

static struct verdict degraded(const struct view *v)
{
    char margin[80];
    if (v->voters_working > quorum(v) && spare_voters(v) == 0)
        snprintf(margin, sizeof(margin), "The cluster now has a single point of failure.");
    else if (v->voters_working > quorum(v))
        snprintf(margin, sizeof(margin), "Can still lose %zu member%s.", spare_voters(v),
                 html_plural(spare_voters(v)));
    else if (v->voters_working == quorum(v))
        snprintf(margin, sizeof(margin), "The cluster stops if another member fails.");
    else /* The others may be working, and unreachable only from this machine. */
        snprintf(margin, sizeof(margin), "The cluster still reports a leader.");
    struct verdict out = counted(v, VERDICT_WARNING, "Degraded", margin);
    size_t cut_off = v->voters_answering - v->voters_working;
    size_t absent = v->stalled ? v->stalled : v->voters - v->voters_working - v->voters_joining;
    size_t n = v->unreachable ? v->unreachable : cut_off ? cut_off : absent;
    snprintf(out.consequence, sizeof(out.consequence), "%zu member%s %s.", n, html_plural(n),
             v->unreachable ? (n == 1 ? "is unreachable" : "are unreachable")
             : cut_off      ? (n == 1 ? "has no leader" : "have no leader")
             : v->stalled   ? (n == 1 ? "has stalled while joining" : "have stalled while joining")
                            : (n == 1 ? "has not started" : "have not started"));
    return out;
}

/* Every member answers, but the cluster tolerates fewer failures than their number suggests. */
static struct verdict impaired(const struct view *v)
{
    struct verdict out = counted(v, VERDICT_WARNING, "Degraded", "");
    size_t disks = v->network.failed_disks;
    size_t links = v->network.broken_links;
    if (disks > 0)
        snprintf(out.consequence, sizeof(out.consequence), "%zu member%s cannot store writes.",
                 disks, html_plural(disks));
    else
        snprintf(out.consequence, sizeof(out.consequence), "%zu %s down.", links,
                 links == 1 ? "link is" : "links are");
    return out;
}

struct verdict verdict_of(const struct view *v)
{
    if (v->sampled_s == 0)
        return (struct verdict){VERDICT_UNKNOWN, "Connecting", "", "Waiting for the first answer."};
    if (v->answering == 0)
        return (struct verdict){VERDICT_BAD, "Unreachable", "No member answers.",
                                "The cluster is down, or this machine cannot reach it."};
    if (!v->has_leader && (v->voters == 0 || v->voters_answering < quorum(v)))
        return failing(v, "No quorum", "");
    if (!v->has_leader)
        return failing(v, "No leader", "The members have not elected a leader.");
    if (v->corrupt)
        return failing(v, "Data corrupt", "The CORRUPT alarm is active.");
    if (v->no_space)
        return failing(v, "Out of space", "The NOSPACE alarm is active.");
    if (v->voters == 0)
        return counted(v, VERDICT_UNKNOWN, "Serving", "The cluster has a leader.");
    if (v->unreachable + v->stalled > 0 || v->voters_working + v->voters_joining < v->voters)
        return degraded(v);
    if (v->voters_working < quorum(v))
        return failing(v, "No quorum", "");
    return v->network.failed_disks + v->network.broken_links > 0 ? impaired(v) : healthy(v);
}
