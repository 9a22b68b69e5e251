/* Rules about a cluster that is being switched from etcd. */
#include "doctor/cluster/inner.h"
#include "etcd/conf/hold.h"

/* A member that is not connected has probably been stopped for its swap. */
const struct pb_level_member *switch_last_etcd(const struct pb_level_response *level)
{
    const struct pb_level_member *last = NULL;
    for (size_t i = 0; level && i < level->members_n; i++) {
        const struct pb_level_member *m = &level->members[i];
        bool remains = !slice_is(m->program, "moat");
        if (m->holds || m->locked || (remains && last))
            return NULL;
        last = remains ? m : last;
    }
    return last;
}

void examine_switch(struct exam *e)
{
    static const struct diag_rule suspended = {
        "switch-suspended", .about = STATE,
        .rule = "a swapped member serves no clients if its data may differ from etcd's"};
    static const struct diag_rule last_etcd = {
        "switch-last-etcd", .about = THOROUGH, .warning = true,
        .rule = "when all members run moat, they take over, and etcd cannot be put back"};
    for (size_t i = 0; i < e->r->members_n; i++) {
        const struct survey_member *m = &e->r->members[i];
        if (!m->server || !m->server->suspended)
            continue;
        /* The member's message ends with the fix. */
        const char *fix = e->context->stranger ? NULL : strrchr(m->server->cause, ';');
        rule_report_add(e->report, &suspended, say_place(e, m), m->server->cause,
                        fix ? fix + strspn(fix, "; ") : "see docs/howto/migrate-from-etcd.md");
    }
    const struct pb_level_member *last = switch_last_etcd(e->r->switching);
    if (last && e->about & THOROUGH)
        rule_report_add(e->report, &last_etcd, say_cluster(e),
                        say(e,
                            "the takeover begins when %s starts as moat or is removed, because no "
                            "running member holds it",
                            say_name(e, &(struct pb_member){.id = last->id, .name = last->name})),
                        "save a snapshot before the last swap; to be able to put etcd back, "
                        "first restart the swapped members with " CONF_HOLD_VARIABLE "=true");
}
