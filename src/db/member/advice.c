#include "db/member/advice.h"

#include "core/base/mem.h"

#include <inttypes.h>

/* A pod's server cannot be stopped by hand, and the chart manages the members. */
#define CHART_RECOVERY "\"Recover from the loss of a quorum\" in docs/howto/kubernetes.md"

/* Return the advice for a member that has lost data. Each complete message must fit in a struct
 * err. */
static char *repair_loss(const struct member_options *opt, uint64_t member)
{
    if (opt->in_helm_chart)
        return mem_strdup("If the other members have a quorum, they replace the member "
                          "automatically. If not, follow " CHART_RECOVERY);
    return mem_printf(
        "Put back its current data directory if that exists. Otherwise, if the others have a "
        "quorum, run `moat ctl member remove %" PRIx64 "` and `member add`, and start it with no "
        "data. If not, run `moat recover report --stop -w json >$(hostname).report` on every "
        "member, collect the files, and run `moat recover compare *.report`",
        member);
}

void advise_own_loss(struct err *out, const struct member_options *opt, uint64_t self,
                     uint64_t witness, enum loss loss)
{
    static const char *const causes[] = {
        [LOSS_EMPTY] = "it started with an empty data directory",
        [LOSS_RESTORED] = "it was restored from a snapshot, and the others were not",
        [LOSS_OLDER] = "its data directory is an older copy",
    };
    AUTO(mem_free_at) char *repair = repair_loss(opt, self);
    err_set(out, RC_FOREIGN,
            "member %" PRIx64
            " has already been bootstrapped and has lost data: %s (member %" PRIx64
            " has seen newer data). %s",
            self, causes[loss], witness, repair);
}

void advise_copy(struct err *out, uint64_t self)
{
    err_set(out, RC_FOREIGN,
            "this machine is a copy of member %" PRIx64
            ": another server was already connected to the cluster as that member. Two servers "
            "with one vote could lose writes, so this data directory will not start again. Keep "
            "the other server running, and run `moat leave` here. To make this machine a member, "
            "then run `moat join` with a new token",
            self);
}

void advise_peer_loss(struct err *out, const struct member_options *opt, uint64_t peer)
{
    AUTO(mem_free_at) char *repair = repair_loss(opt, peer);
    err_set(out, RC_FOREIGN,
            "member %" PRIx64 " has lost data (its data directory is empty, restored or an older "
            "copy), so it does not count towards a quorum. %s",
            peer, repair);
}

static const char *cause_of(enum divergence divergence, bool restored)
{
    if (divergence == DIVERGENCE_ORIGIN)
        return restored ? "this member was restored from a snapshot, and the other was not "
                          "restored from the same file"
                        : "the other member was restored from a snapshot, and this member was not";
    if (divergence == DIVERGENCE_FOUNDING)
        return "the cluster was created or restored twice with the same flags";
    return "their Raft logs differ because a member has lost data";
}

void advise_divergence(struct err *out, const struct member_options *opt, uint64_t self,
                       uint64_t peer, enum divergence divergence, bool restored)
{
    /* `moat doctor` searches the message for the first words of `choose` and `chart`. */
    static const char choose[] =
        "Stop the members whose data you do not want. If the rest are a quorum, wait until they "
        "are healthy, then run `moat ctl member remove` and `member add` for each stopped one and "
        "start it with no data. Otherwise stop all members, and compare those that you keep: see "
        "`moat recover`";
    static const char compare[] =
        "Stop the members before you replace one, because the healthy members may have the older "
        "data. Run `moat recover report --stop -w json >$(hostname).report` on every member, "
        "collect the files, and run `moat recover compare *.report`, which shows their revisions. "
        "Only then use `moat ctl member remove`";
    static const char chart[] = "Do not delete a volume yet, because the healthy members may have "
                                "the older data. Follow " CHART_RECOVERY;
    bool is_chosen = divergence == DIVERGENCE_ORIGIN || divergence == DIVERGENCE_FOUNDING;
    err_set(out, RC_FOREIGN,
            "this member (%" PRIx64 ") and member %" PRIx64
            " have different histories: %s. Both keep their data. %s",
            self, peer, cause_of(divergence, restored),
            opt->in_helm_chart ? chart
            : is_chosen        ? choose
                               : compare);
}
