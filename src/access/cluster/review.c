#include "access/cluster/review.h"

#include "access/cluster/limits.h"
#include "access/rights/key_text.h"
#include "access/rights/proof.h"
#include "access/rights/quota.h"
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/env/env.h"
#include "core/text/gotext.h"
#include "core/text/utf8.h"
#include "setup/authority/authority.h"

#include <inttypes.h>

void access_remarks_fini(struct access_remarks *r)
{
    buf_fini(&r->text);
    r->n = 0;
}

void access_remark(struct access_remarks *r, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    va_end(args);
    AUTO(mem_free_at) char *shown = text_shown(slice_str(text));
    buf_append(&r->text, shown, strlen(shown) + 1);
    r->n++;
}

const char *access_remarks_next(const struct access_remarks *r, const char *previous)
{
    const char *all = (const char *)r->text.p;
    size_t at = previous ? (size_t)(previous - all) + strlen(previous) + 1 : 0;
    return at < r->text.n ? all + at : NULL;
}

/* ---- Lockout ---- */

static void refuse_demotion(const struct access_review *r, struct slice name, const char *why,
                            struct access_remarks *out)
{
    const struct access_user *listed = access_model_find(&r->file->model, name);
    const char *word = key_text_word_str(r->arena, name);
    if (listed)
        access_remark(out,
                      "%s:%u: %s would lose the role root, %s. Add `may: [root]` to that user.",
                      r->file->path, listed->line, word, why);
    else
        access_remark(out,
                      "--prune would delete the user %s, %s. Add the user to %s, with `may: "
                      "[root]`.",
                      word, why, r->file->path);
}

static uint64_t connections_of(const struct access_model *m, const struct access_user *u)
{
    const struct access_limits limits = u ? access_user_limits(m, u) : (struct access_limits){0};
    uint64_t most = limits.value[ACCESS_LIMIT_CONNECTIONS];
    return limits.enforce == ACCESS_ON && most > 0 ? most : ACCESS_UNLIMITED;
}

void access_review_connections(const struct access_review *r, struct slice caller,
                               struct access_remarks *out)
{
    const struct access_model *before = &r->target->before;
    const struct access_model *file = &r->file->model;
    for (size_t i = 0; i < file->users_n && r->cluster->server != ACCESS_SERVER_ETCD; i++) {
        const struct access_user *u = &file->users[i];
        if (u->may[ACCESS_MAY_ROOT] && (caller.n == 0 || slice_eq(u->name, caller)) &&
            connections_of(file, u) < connections_of(before, access_model_find(before, u->name)))
            access_remark(out,
                          "%s:%u: the limit `connections` for %s could lock you out, because other "
                          "clients of that user can use all of them. Remove the limit, or run "
                          "apply as another root user.",
                          r->file->path, u->limits.line, key_text_word_str(r->arena, u->name));
    }
}

void access_review_lockout(const struct access_review *r, struct slice caller,
                           struct access_remarks *out)
{
    const struct access_model *before = &r->target->before;
    for (size_t i = 0; r->cluster->auth_enabled && i < before->users_n; i++) {
        const struct access_user *old = &before->users[i];
        const struct access_user *u = access_model_find(&r->target->after, old->name);
        if (!old->may[ACCESS_MAY_ROOT] || (u && u->may[ACCESS_MAY_ROOT]))
            continue;
        if (slice_eq(old->name, caller))
            refuse_demotion(r, old->name, "which would lock you out", out);
        else if (slice_eq(old->name, ACCESS_ROOT))
            refuse_demotion(r, old->name, "which the server does not allow", out);
        else if (slice_is(old->name, AUTHORITY_USER))
            refuse_demotion(r, old->name, "which would stop invitations and certificate renewal",
                            out);
        else if (caller.n == 0)
            refuse_demotion(r, old->name,
                            "which could lock you out, because your user name is unknown (--user "
                            "would give it)",
                            out);
    }
}

/* ---- What the server cannot enforce ---- */

static void name_line(const struct access_review *r, unsigned line, const char *what,
                      const struct access_user *u, struct access_remarks *out)
{
    access_remark(out, "%s:%u: %s cannot enforce `%s`%s%s", r->file->path, line,
                  r->cluster->server == ACCESS_SERVER_ETCD ? "etcd" : "moat 0.2", what,
                  u ? " for " : "", u ? key_text_word_str(r->arena, u->name) : "");
}

void access_review_unenforced(const struct access_review *r, struct access_remarks *out)
{
    const struct access_model *m = &r->file->model;
    /* An old moat can be upgraded, so limits are refused there instead (access_review_level). */
    bool etcd = r->cluster->server == ACCESS_SERVER_ETCD;
    if (r->cluster->server == ACCESS_SERVER_MOAT)
        return;
    for (size_t i = 0; i < m->users_n; i++) {
        const struct access_user *u = &m->users[i];
        for (enum access_may what = ACCESS_MAY_ROOT + 1; what < ACCESS_MAY_COUNT; what++) {
            AUTO(mem_free_at) char *text = mem_printf("may: %s", access_may_name(what));
            if (u->may[what] && !u->may[ACCESS_MAY_ROOT])
                name_line(r, u->may_line[what], text, u, out);
        }
        if (etcd && access_limits_are_set(&u->limits))
            name_line(r, u->limits.line, "limits", u, out);
        if (etcd && u->audit)
            name_line(r, u->audit_line, "audit", u, out);
    }
    if (etcd && access_limits_are_set(&m->defaults))
        name_line(r, m->defaults.line, "limits", NULL, out);
    if (etcd && m->tenants)
        name_line(r, m->tenants_line, "tenants", NULL, out);
    if (etcd && m->audit)
        name_line(r, m->audit_line, "audit", NULL, out);
}

void access_review_names(const struct access_review *r, struct access_remarks *out)
{
    const struct access_model *m = &r->file->model;
    bool any_bytes = r->cluster->auth_revision == 0; /* etcd 3.4 */
    for (size_t i = 0; i < m->users_n; i++) {
        const struct access_user *u = &m->users[i];
        if (!any_bytes && !utf8_valid(u->name))
            access_remark(out,
                          "%s:%u: the server refuses the name %s, because it is not valid UTF-8",
                          r->file->path, u->line, key_text_word_str(r->arena, u->name));
        if (access_is_temporary(u->name))
            access_remark(out,
                          "%s:%u: the name %s is reserved for the temporary users of apply. Choose "
                          "another name.",
                          r->file->path, u->line, key_text_word_str(r->arena, u->name));
    }
}

/* ---- Users that the tests have not seen ---- */

static bool breaks(const struct access_review *r, const struct access_test *t,
                   const struct access_user *u, struct access_answer *answer)
{
    if (t->kind != ACCESS_TEST_ONLY || t->question.kind > ACCESS_ASK_MAY)
        return false;
    *answer = access_answer(u, &t->question, r->arena);
    return answer->some;
}

static void name_breaker(const struct access_review *r, const struct access_test *t,
                         const struct access_user *u, const struct access_answer *answer,
                         struct access_remarks *out)
{
    AUTO(buf_fini) struct buf example = {0};
    if (answer->allowed.n > 0) {
        buf_append_str(&example, "the key ");
        key_text_word(&example, answer->allowed);
        buf_append_str(&example, " is ");
    }
    buf_append_str(&example, "allowed by ");
    access_answer_cite(&example, answer);
    access_remark(out,
                  "%s:%u: this test does not hold in the cluster, because it fails for %s, who is "
                  "not in the file: %s. Add the user to the file, or delete the user with --prune.",
                  r->file->path, t->line, key_text_word_str(r->arena, u->name),
                  arena_string(r->arena, buf_slice(&example)));
}

void access_review_unlisted(const struct access_review *r, struct access_remarks *failures,
                            struct access_remarks *notes)
{
    for (size_t i = 0; i < r->target->unlisted_n; i++) {
        const struct access_unlisted *unlisted = &r->target->unlisted[i];
        const struct access_user *u = access_model_find(&r->target->after, unlisted->user->name);
        struct access_answer answer;
        size_t k = 0;
        while (u && k < r->file->tests_n && !breaks(r, &r->file->tests[k], u, &answer))
            k++;
        if (!u || k == r->file->tests_n)
            continue;
        if (!unlisted->needed)
            name_breaker(r, &r->file->tests[k], u, &answer, failures);
        else
            access_remark(notes,
                          "%s:%u: %s also has this right. Tests do not count the users that are "
                          "always kept, unless the file lists them.",
                          r->file->path, r->file->tests[k].line,
                          key_text_word_str(r->arena, u->name));
    }
}

static bool fails_for_root(const struct access_test *t, struct slice name)
{
    bool named = false;
    for (size_t i = 0; i < t->users_n; i++)
        named = named || slice_eq(t->users[i]->name, name);
    return t->kind == (named ? ACCESS_TEST_CANNOT : ACCESS_TEST_ONLY) &&
           !access_question_is_ssh(&t->question);
}

void access_review_proxies(const struct access_review *r, struct access_remarks *failures,
                           struct access_remarks *warnings)
{
    for (size_t i = 0; i < r->cluster->proxies.n; i++) {
        const struct slice name = slice_str(r->cluster->proxies.v[i]);
        const struct access_user *u = access_model_find(&r->target->after, name);
        const char *word = key_text_word_str(r->arena, name);
        if (u && u->may[ACCESS_MAY_ROOT])
            continue;
        access_remark(
            warnings, "%s is a trusted proxy, so it can act as root. %s", word,
            u ? "Give it `may: [root]` in the file, or remove it from the members' --trusted-proxy."
              : "Even without a user, it stays trusted until you revoke its certificate or remove "
                "it from the members' --trusted-proxy.");
        for (size_t k = 0; k < r->file->tests_n; k++)
            if (fails_for_root(&r->file->tests[k], name))
                access_remark(
                    failures,
                    "%s:%u: this test does not hold in the cluster, because %s can act as root. "
                    "Change the test, or remove the name from the members' --trusted-proxy.",
                    r->file->path, r->file->tests[k].line, word);
    }
}

/* ---- The feature level ---- */

bool access_needs_level(const struct access_cluster *c, const struct access_target *t)
{
    return c->level < ACCESS_LIMITS_LEVEL &&
           !access_limits_equal(&t->interim_limits, &(struct pb_limits_document){0});
}

static const char *member_name(const struct access_review *r, const struct pb_level_member *m)
{
    return m->name.n > 0 ? key_text_word_str(r->arena, m->name)
                         : arena_printf(r->arena, "the member %" PRIx64, m->id);
}

void access_review_level(const struct access_review *r, const struct pb_level_response *levels,
                         bool may_raise, const char *ctl_flags, struct access_remarks *out)
{
    size_t n = out->n;
    if (r->cluster->server == ACCESS_SERVER_OLD_MOAT)
        access_remark(out,
                      "limits need cluster level %u, but the server runs 0.2. Upgrade it first.",
                      ACCESS_LIMITS_LEVEL);
    for (size_t i = 0; i < levels->members_n; i++) {
        const struct pb_level_member *m = &levels->members[i];
        if (m->supported_level == 0)
            access_remark(out,
                          "limits need cluster level %u, but %s is not connected. Start it, or "
                          "remove it from the cluster.",
                          ACCESS_LIMITS_LEVEL, member_name(r, m));
        else if (m->supported_level < ACCESS_LIMITS_LEVEL)
            access_remark(out, "limits need cluster level %u, but %s runs 0.2. Upgrade it first.",
                          ACCESS_LIMITS_LEVEL, member_name(r, m));
    }
    if (out->n == n && !may_raise)
        access_remark(out,
                      "limits need cluster level %u, which 0.2 cannot run. Add --raise-level, or "
                      "run: moat ctl level raise %u%s",
                      ACCESS_LIMITS_LEVEL, ACCESS_LIMITS_LEVEL, ctl_flags);
}

/* ---- The quota ---- */

static const char *size_text(const struct access_review *r, double bytes)
{
    AUTO(buf_fini) struct buf text = {0};
    go_size(bytes < (double)INT64_MAX ? (uint64_t)bytes : INT64_MAX, &text);
    return arena_string(r->arena, buf_slice(&text));
}

/* Users without limits are left out: the sum is about what the limits allow. */
void access_review_quota(const struct access_review *r, const struct pb_diagnose_response *server,
                         struct access_remarks *out)
{
    const struct access_space space = access_space_of(&r->target->after, r->arena);
    double bytes = (double)space.bytes + (double)space.lease_bytes;
    double per_s = (double)space.write_bytes;
    bool periodic = server->compaction_retention > 0 && !server->compaction_by_revision;
    double history = periodic ? per_s * (double)server->compaction_retention / NS_PER_S : 0;
    if (server->quota_bytes > 0 && bytes + history > (double)server->quota_bytes)
        access_remark(
            out,
            "the limits do not fit the server's quota of %s: they allow %s of keys and leases, "
            "and %s of history. Lower `bytes`, `leases` or `write-bytes`, or raise "
            "--quota-backend-bytes.",
            size_text(r, (double)server->quota_bytes), size_text(r, bytes), size_text(r, history));
    if ((space.bytes > 0 || per_s > 0) && server->compaction_retention == 0)
        access_remark(out,
                      "the server does not compact automatically, so history can fill the quota in "
                      "spite of the limits. Unless a client compacts, start the members with "
                      "--auto-compaction-retention=1h.");
}
