#include "setup/attendant/rotation.h"

#include "core/base/mem.h"
#include "pki/ca/machines.h"
#include "pki/ca/revoke.h"
#include "pki/ca/rotate.h"
#include "setup/attendant/inner.h"
#include "setup/authority/trust_update.h"

#define PATIENCE_MS 10000u /* how long a command waits without progress */
#define POLL_MS     250u

/* A role may have its new CA already, from an interrupted command, from the step-by-step form or
 * from a recovery. */
static enum rc create_cas(struct turn *t, struct ca_dir *ca)
{
    enum rc rc = RC_OK;
    for (enum ca_role role = 0; role < CA_ROLE_COUNT && rc == RC_OK; role++) {
        struct rotation r;
        rotation_status(ca, role, &r);
        if (!r.next && !r.old)
            rc = rotation_begin(ca, role, t->a->opt.passphrase, t->err);
    }
    return rc;
}

/* An adopted member gets no new certificate, so the rotation would wait for it for ever. */
static enum rc check_members_are_kept(struct turn *t, const struct ca_dir *ca, struct texts keep,
                                      bool force)
{
    const struct machines list = machines_list(ca, &t->calls.arena);
    const char *names = "";
    const char *ids = "";
    size_t voters = 0;
    for (size_t k = 0; k < t->members.members_n; k++) {
        const struct machine *found = NULL;
        bool kept = false;
        for (const struct machine *m = list.v; m < list.v + list.n && !kept; m++)
            if (m->has_issuer && slice_is(t->members.members[k].name, m->member)) {
                found = m;
                kept = !m->adopted || texts_contain(keep, m->id);
            }
        voters += kept && !t->members.members[k].is_learner;
        if (!found || kept)
            continue;
        names = turn_printf(t, "%s%s%s", names, *names ? ", " : "", found->member);
        ids = turn_printf(t, "%s%s%s", ids, *ids ? "," : "", found->id);
    }
    if (!*ids || (force && 2 * voters > t->a->voters))
        return RC_OK;
    return err_set(
        t->err, RC_INVALID,
        "the rotation was not begun, because it cannot finish without these adopted members: %s. "
        "Remove those that are lost or unknown, or repeat the command with: --keep %s",
        names, ids);
}

/* A machine that is kept late needs the clients' phase too. */
static enum rc keep_machines(struct turn *t, struct ca_dir *ca, struct texts ids,
                             struct rotation_file *f, bool *changed)
{
    const uint64_t recorded = (uint64_t)ca->record.bytes;
    const struct machines list = machines_list(ca, &t->calls.arena);
    for (const struct machine *m = list.v; m < list.v + list.n; m++)
        if (f->phase == ROTATION_RETIRE && m->adopted && texts_contain(ids, m->id))
            return err_set(t->err, RC_INVALID,
                           "it is too late to keep the machine %s, because the old CAs are being "
                           "dropped: enrol it again with `moat invite`",
                           m->id);
    enum rc rc = machines_keep(ca, ids, t->err);
    if ((uint64_t)ca->record.bytes == recorded)
        return rc;
    *changed = true;
    f->phase = f->phase == ROTATION_ISSUERS ? ROTATION_CLIENTS : f->phase;
    f->reissued_s = 0;
    return rc;
}

static enum rc apply_options(struct turn *t, const struct rotation_options *opt,
                             struct rotation_file *f, bool *changed)
{
    AUTO(ca_close) struct ca_dir ca;
    bool prepares = f->phase <= ROTATION_PREPARE && opt->key;
    f->phase = prepares ? ROTATION_PREPARE : f->phase;
    f->grace_s = opt->grace_s < 0 ? f->grace_s : opt->grace_s;
    f->force = f->force || opt->force;
    enum rc rc = turn_open_ca(t, &ca);
    if (rc == RC_OK && prepares)
        rc = check_members_are_kept(t, &ca, opt->keep, f->force);
    const char *obstacle = rc == RC_OK && prepares ? rotation_check_members(t, &ca, f) : "";
    if (*obstacle)
        rc = err_set(t->err, RC_INVALID, "cannot create the new CAs, because %s", obstacle);
    if (rc == RC_OK)
        rc = keep_machines(t, &ca, opt->keep, f, changed);
    if (rc == RC_OK)
        rc = rotation_file_write(t, &ca, f, changed);
    if (rc == RC_OK && prepares)
        rc = create_cas(t, &ca);
    if (rc == RC_OK && prepares)
        rc = rotation_cancel_tokens(t, &ca);
    /* Signing again would delete the final bundle, by which rotation_is_recent knows a repeat. */
    if (rc == RC_OK && opt->key &&
        !(f->phase == ROTATION_RETIRE && rotation_has_final_bundle(t, &ca)))
        rc = trust_update_sign(&ca, opt->key, 0, t->err);
    if (rc == RC_OK)
        rc = ca_finish(&ca, t->err);
    f->phase = prepares ? ROTATION_TRUST : f->phase;
    return rc == RC_OK ? rotation_file_write(t, &ca, f, changed) : rc;
}

/* Clients fetch their new certificates from the cluster's keys, so a rotation must write them. */
static enum rc explain_stalled(const struct attendant *a, enum rc rc, const struct err *why,
                               struct err *err)
{
    if (rc == RC_TIMEOUT || rc == RC_CANCELED || a->superseded)
        return err_set(err, rc, "%s", why->text);
    return err_set(err, rc,
                   "the rotation cannot continue: %.320s. If a client causes this, first run `moat "
                   "pki revoke NAME`. Repeat this command when the cause is fixed",
                   why->text);
}

/* A client that has kept its access may still be overwriting the published revocation lists. */
static enum rc publish_result(struct attendant *a, struct err *err)
{
    struct err warning = {0};
    enum rc rc = attendant_publish(a, err);
    if (rc == RC_LOCKED)
        rc = attendant_publish_revocation(a, &warning, err);
    if (rc == RC_OK && warning.rc != RC_OK) {
        AUTO(mem_free_at) char *text = mem_printf("Warning: %s", warning.text);
        a->opt.report(a->opt.arg, &(struct attendant_event){ATTENDANT_PROGRESS, "", text});
    }
    return rc;
}

static enum rc drive(struct attendant *a, struct err *err)
{
    static const char *const news[] = {
        [ROTATION_TRUST] = "1/4: The members add the new CAs.",
        [ROTATION_CLIENTS] = "2/4: The clients get new certificates.",
        [ROTATION_ISSUERS] = "3/4: The members get new certificates.",
        [ROTATION_RETIRE] = "4/4: The members drop the old CAs."};
    AUTO(arena_fini) struct arena arena = {0};
    struct rotation_file f = {.confirmed = ""};
    for (uint64_t deadline_ns = 0;;) {
        const struct rotation_file before = f;
        struct err why = {0};
        enum rc rc = rotation_file_read(a->opt.dir, &arena, &f, err);
        if (rc != RC_OK || f.phase <= ROTATION_PREPARE)
            return rc == RC_OK ? publish_result(a, err) : rc;
        if (f.phase != before.phase)
            a->opt.report(a->opt.arg,
                          &(struct attendant_event){ATTENDANT_PROGRESS, "", news[f.phase]});
        a->rotation_due_ns = 0;
        rc = attendant_run_once(a, &why);
        int64_t grace_left_s =
            f.phase == ROTATION_CLIENTS ? f.reissued_s + f.grace_s - calls_now_s() : INT64_MIN;
        if (f.phase != before.phase || strcmp(f.confirmed, before.confirmed) != 0 ||
            grace_left_s > (f.force ? -ROTATION_EXTRA_S : 0))
            deadline_ns = blocking_deadline(PATIENCE_MS);
        if (blocking_now_ns() >= deadline_ns || grace_left_s > PATIENCE_MS / 1000)
            return rc == RC_OK ? rc : explain_stalled(a, rc, &why, err);
        (void)!calls_pause(&a->loop, blocking_deadline(POLL_MS));
    }
}

enum rc rotation_run(struct attendant *a, const struct rotation_options *opt, bool *changed,
                     struct err *err)
{
    struct turn t;
    struct rotation_file f = {0};
    enum rc rc = turn_begin(&t, a, err);
    if (rc == RC_OK)
        rc = turn_connect(&t);
    if (rc == RC_OK)
        rc = turn_lock(&t, true);
    if (rc == RC_OK)
        rc = rotation_file_read(a->opt.dir, &t.calls.arena, &f, err);
    if (rc == RC_OK && (opt->begin || f.phase != ROTATION_NONE))
        rc = apply_options(&t, opt, &f, changed);
    rc = turn_end(&t, rc);
    return rc == RC_OK ? drive(a, err) : rc;
}
