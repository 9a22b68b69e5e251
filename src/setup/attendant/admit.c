/* admit - moves each invitation from its request to its end.
 *
 * Every action can be repeated, and a state is saved before the actions that it stands for. An
 * attendant that finds an invitation in any state therefore continues it. */
#include "core/base/mem.h"
#include "core/text/outbound.h"
#include "pki/ca/revoke.h"
#include "setup/attendant/inner.h"
#include "wire/mailbox.h"

#include <inttypes.h>
#include <stdlib.h>

#define QUIET_WAIT_S 2             /* a shorter wait to add a member is not reported */
#define KEPT_S       (30 * 86400L) /* how long after its expiry a finished invitation is listed */

/* An unfinished invitation during one turn. */
struct visit {
    struct turn *s;
    struct invitation *i;
    struct token token;                     /* empty once the mailbox is deleted */
    struct pb_key_value box[MESSAGE_KINDS]; /* the mailbox at the beginning of the turn */
    enum rc rc;
};

static const char *token_user(struct turn *t, const struct invitation *i)
{
    return turn_printf(t, ACCOUNTS_INVITATION_PREFIX "%s", i->id);
}

static const char *mailbox_of(struct turn *t, const struct invitation *i)
{
    return turn_printf(t, MAILBOX_INVITE_PREFIX "%s/", i->id);
}

static bool is_member(const struct invitation *i)
{
    return i->terms.kind == TOKEN_MEMBER;
}

static const char *user_of(struct turn *t, const struct invitation *i)
{
    return is_member(i) ? turn_printf(t, "%s" AUTHORITY_ADMIN_SUFFIX, i->request.name)
                        : i->terms.user;
}

static const char *id_of(struct turn *t, struct slice request_text)
{
    char *id = arena_alloc(&t->calls.arena, MESSAGE_ID_LEN + 1);
    message_id(request_text, id);
    return id;
}

/* ---- Certificates ---- */

enum grant_action { ISSUE, REVOKE, DESCRIBE };

static enum rc act_on_grant(struct turn *t, const struct invitation *i, enum grant_action action,
                            struct message_answer *answer)
{
    struct ca_dir ca = {.record.fd = -1};
    struct pki_key *client_key = message_csr_key(i->request.client_csr);
    struct pki_key *issuer_key = is_member(i) ? message_csr_key(i->request.issuer_csr) : NULL;
    const struct machine facts = {.member_id = i->member_id,
                                  .cluster_id =
                                      t->members.header ? t->members.header->cluster_id : 0,
                                  .from = i->request.from,
                                  .inviter = i->terms.inviter,
                                  .hub_key = i->hub_key,
                                  .root = !is_member(i) && i->terms.rights.root};
    const struct grant g = {
        user_of(t, i),       client_key,          is_member(i) ? i->request.name : NULL,
        issuer_key,          i->request.peer_url, &facts,
        i->request.ssh_host, review_lan_url(t, i)};
    enum rc rc = action == DESCRIBE ? turn_read_ca(t, &ca) : turn_open_ca(t, &ca);
    if (rc == RC_OK && action == DESCRIBE)
        rc = turn_unlock_ca(t, &ca);
    if (!client_key || (is_member(i) && !issuer_key))
        rc = err_set(t->err, RC_CORRUPT, "%s/invitations/%s is damaged: delete the file",
                     t->a->opt.dir, i->id);
    if (rc == RC_OK)
        rc = action == ISSUE    ? grant_issue(&ca, &g, t->err)
             : action == REVOKE ? grant_revoke(&ca, &g, t->err)
                                : grant_describe(&ca, &g, &t->calls.arena, answer, t->err);
    if (rc == RC_OK && action == ISSUE && g.member)
        rc = grant_add_host(&ca, &g, false, t->err);
    if (action == DESCRIBE)
        ca_close(&ca);
    else
        rc = turn_close_ca(t, &ca, rc);
    pki_key_free(client_key);
    pki_key_free(issuer_key);
    return rc;
}

static enum rc revoke_name(struct turn *t, const char *name)
{
    struct ca_dir ca;
    enum rc rc = turn_open_ca(t, &ca);
    if (rc == RC_OK && ca_can_revoke(&ca, name))
        rc = ca_revoke(&ca, name, &(size_t){0}, t->err);
    const struct machines all = machines_list(&ca, &t->calls.arena);
    for (size_t k = 0; k < all.n && rc == RC_OK; k++)
        if (strcmp(all.v[k].member, name) == 0)
            rc = machine_revoke(&ca, &all.v[k], &(size_t){0}, t->err);
    return turn_close_ca(t, &ca, rc);
}

/* ---- Preparing ---- */

static enum rc remove_replaced(struct turn *t, struct invitation *i)
{
    const char *names[] = {i->terms.replace,
                           turn_printf(t, "%s" AUTHORITY_ADMIN_SUFFIX, i->terms.replace)};
    const struct pb_member *m = members_find_replaced(t, names[0]);
    struct err doubt = {0};
    enum rc rc = members_check_lost(t, names[0]);
    if (rc == RC_OK) /* an older copy of the directory learns of the member's keys */
        rc = publish_all(t);
    if (rc == RC_OK)
        (void)copies_check_current(t, &doubt);
    if (rc == RC_OK && m)
        rc = members_remove(t, m->id);
    for (size_t k = 0; k < ARRAY_LEN(names) && rc == RC_OK; k++)
        rc = revoke_name(t, names[k]);
    if (rc == RC_OK)
        rc = accounts_remove(t->calls.client, names[1], t->err);
    if (rc == RC_OK && doubt.rc != RC_OK)
        rc = turn_note(t, i, "The member %s is removed, but %s. Then run: moat pki revoke %s",
                       names[0], doubt.text, names[0]);
    else if (rc == RC_OK)
        rc = turn_note(t, i, "The member %s is removed, and its certificates are revoked.",
                       names[0]);
    if (rc == RC_OK && strcmp(names[0], t->cluster.first) == 0)
        rc = turn_note(t, i,
                       "That includes the key of the user root that `moat init` created on %s. The "
                       "other members have their own administrators. If you need the user root, "
                       "run: moat invite --user root",
                       names[0]);
    return rc;
}

enum rc admit_prepare(struct turn *t, struct invitation *i)
{
    const char *pattern = turn_printf(t, "%s*", mailbox_of(t, i));
    const struct accounts_rights rights = {.write = {&pattern, 1}};
    enum rc rc = *i->terms.replace ? remove_replaced(t, i) : RC_OK;
    if (rc == RC_OK)
        rc = accounts_add(t->calls.client, token_user(t, i), &rights, t->err);
    i->prepared = rc == RC_OK;
    return rc == RC_OK ? invitation_save(t->a->opt.dir, i, t->err) : rc;
}

/* ---- Taking a newcomer back ---- */

/* refusal is what the newcomer reads, or NULL if it has already sent another request. */
static enum rc begin_undoing(struct turn *t, struct invitation *i, const char *refusal)
{
    i->state = INVITATION_UNDOING;
    i->refused = id_of(t, slice_str(i->request_text));
    i->refusal = refusal ? refusal : "the request was replaced by another one";
    i->name_taken = i->address_taken = false;
    return invitation_save(t->a->opt.dir, i, t->err);
}

static enum rc undo(struct turn *t, struct invitation *i)
{
    const struct pb_member *m = is_member(i) ? members_with_url(t, i->request.peer_url) : NULL;
    bool is_ours = m && (i->member_id ? m->id == i->member_id : m->is_learner && m->name.n == 0);
    enum rc rc = is_ours        ? members_remove(t, m->id)
                 : i->member_id ? members_unmark(t, i->member_id)
                                : RC_OK;
    if (rc == RC_OK)
        rc = act_on_grant(t, i, REVOKE, NULL);
    /* In an older copy of the CA directory, the name may since have gone to another member. */
    if (rc == RC_OK && is_member(i) && !members_with_name(t, i->request.name))
        rc = accounts_remove(t->calls.client, user_of(t, i), t->err);
    if (rc != RC_OK)
        return rc;
    const char *name = is_member(i) ? i->request.name : i->terms.user;
    i->state = INVITATION_OPEN;
    i->request = (struct message_request){"", 0, "", "", "", "", "", "", ""};
    i->request_text = i->waits_for = "";
    i->used_s = i->silent_since_s = 0;
    i->member_id = 0;
    return turn_note(t, i, "%s was not added: %s", name, i->refusal);
}

static enum rc take_back(struct turn *t, struct invitation *i, const char *refusal)
{
    enum rc rc = begin_undoing(t, i, refusal);
    return rc == RC_OK ? undo(t, i) : rc;
}

/* ---- The request ---- */

static enum rc accept_or_refuse(struct visit *v, const struct message_request *r)
{
    struct turn *t = v->s;
    struct invitation *i = v->i;
    struct slice text = v->box[MESSAGE_REQUEST].value;
    struct err refusal = {0};
    enum rc rc = review_request(t, i, r, &refusal);
    if (rc != RC_OK && !*refusal.text)
        return rc;
    if (rc != RC_OK) {
        i->refused = id_of(t, text);
        i->refusal = turn_printf(t, "%s", refusal.text);
        i->name_taken = rc == RC_EXISTS;
        i->address_taken = rc == RC_ADDR_IN_USE;
        return turn_note(t, i, "A request from %.128s was refused: %s", r->from, i->refusal);
    }
    i->state = INVITATION_ADDING;
    i->request = *r;
    i->request_text = arena_string(&t->calls.arena, text);
    i->used_s = t->now_s;
    if (is_member(i))
        return turn_note(t, i, "%s asks to join as %s (%s).", r->from, r->name, r->peer_url);
    return turn_note(t, i, "%s asks to join as the user %s.", r->from, i->terms.user);
}

static enum rc take_request(struct visit *v)
{
    struct turn *t = v->s;
    struct invitation *i = v->i;
    struct slice text = v->box[MESSAGE_REQUEST].value;
    struct message_request r;
    if (!*i->token || slice_is(text, i->request_text) ||
        message_read(&v->token, MESSAGE_REQUEST, text, &t->calls.arena, &r) != RC_OK ||
        strcmp(id_of(t, text), i->refused) == 0)
        return RC_OK;
    /* The newcomer has changed its name or address before its member has caught up. A user has
     * nothing to change, and would get a new certificate in place of one that was revoked. */
    if (is_member(i) && (i->state == INVITATION_ADDING || i->state == INVITATION_JOINING) &&
        message_same_key(&r, &i->request) && !message_same_request(&r, &i->request) &&
        message_is_bound(&r)) {
        const bool falls_back = outbound_is_url(slice_str(r.peer_url));
        enum rc rc = take_back(
            t, i,
            falls_back ? "it cannot be reached, so it tries again as an outbound member" : NULL);
        if (rc != RC_OK)
            return rc;
    }
    return i->state == INVITATION_OPEN ? accept_or_refuse(v, &r) : RC_OK;
}

/* ---- Granting ---- */

static enum rc add(struct turn *t, struct invitation *i)
{
    const struct accounts_rights admin = {.root = true};
    const char *waits_for = "";
    enum rc rc = is_member(i) ? members_add_learner(t, i, &waits_for) : RC_OK;
    if (rc == RC_VERSION)
        return take_back(t, i, waits_for);
    if (rc == RC_AGAIN) {
        if (strcmp(waits_for, i->waits_for) == 0 || t->now_s - i->used_s < QUIET_WAIT_S)
            return RC_OK;
        i->waits_for = waits_for;
        return turn_note(t, i, "%s waits: %s", i->request.name, waits_for);
    }
    if (rc == RC_OK)
        rc = act_on_grant(t, i, ISSUE, NULL);
    if (rc == RC_OK)
        rc = accounts_add(t->calls.client, user_of(t, i), is_member(i) ? &admin : &i->terms.rights,
                          t->err);
    if (rc != RC_OK)
        return rc;
    i->state = INVITATION_JOINING;
    i->waits_for = "";
    if (!is_member(i))
        return turn_note(t, i, "The user %s has its certificate.", i->terms.user);
    i->silent_since_s = calls_now_s();
    return turn_note(t, i, "%s was added as a learner.", i->request.name);
}

static enum rc watch_learner(struct turn *t, struct invitation *i)
{
    bool connected = false;
    if (!members_with_id(t, i->member_id))
        return begin_undoing(t, i,
                             "the learner was removed from the cluster. To add it again, run `moat "
                             "join` again");
    if (i->state == INVITATION_HELD)
        return RC_OK;
    enum rc rc = members_is_connected(t, i->member_id, &connected);
    if (rc != RC_OK || (connected && !i->silent_since_s))
        return rc;
    if (connected || !i->silent_since_s || i->silent_since_s > t->now_s + 1) {
        i->silent_since_s = connected ? 0 : t->now_s;
        return invitation_save(t->a->opt.dir, i, t->err);
    }
    if (t->now_s - i->silent_since_s < ATTENDANT_UNREACHABLE_S)
        return RC_OK;
    return begin_undoing(t, i, members_explain_unreachable(t, i));
}

/* The member may also have been promoted by hand, or by an attendant that was then interrupted.
 * A voter is never taken back, because the quorum may depend on it. */
static enum rc notice_voter(struct turn *t, struct invitation *i)
{
    const struct pb_member *m = members_with_id(t, i->member_id);
    if (i->state < INVITATION_JOINING || i->state >= INVITATION_USED || !m || m->is_learner)
        return RC_OK;
    enum rc rc = members_unmark(t, m->id);
    if (rc != RC_OK)
        return rc;
    i->state = INVITATION_USED;
    return turn_note(t, i, "%s has caught up and is a voter.", i->request.name);
}

static bool has_expired(const struct turn *t, const struct invitation *i)
{
    return t->now_s > i->expires_s;
}

static bool has_ended(const struct turn *t, const struct invitation *i)
{
    return i->cancelled || i->received || has_expired(t, i) || !*i->token;
}

static enum rc advance(struct visit *v)
{
    struct turn *t = v->s;
    struct invitation *i = v->i;
    enum rc rc = notice_voter(t, i);
    if (rc == RC_OK && !i->prepared && !has_ended(t, i))
        rc = admit_prepare(t, i);
    if (rc == RC_OK && i->cancelled &&
        (i->state == INVITATION_ADDING || i->state == INVITATION_JOINING))
        rc = begin_undoing(t, i, "the invitation was cancelled");
    if (rc == RC_OK && i->state == INVITATION_ADDING && has_expired(t, i))
        rc = begin_undoing(t, i, "the token has expired");
    if (rc == RC_OK && is_member(i) &&
        (i->state == INVITATION_JOINING || i->state == INVITATION_HELD))
        rc = watch_learner(t, i);
    if (rc == RC_OK && i->state == INVITATION_UNDOING)
        rc = undo(t, i);
    if (rc == RC_OK && !has_ended(t, i))
        rc = take_request(v);
    return rc == RC_OK && i->state == INVITATION_ADDING ? add(t, i) : rc;
}

/* ---- The answer ---- */

/* Returns false if there is nothing to say. */
static bool begin_answer(struct visit *v, struct message_answer *out)
{
    struct turn *t = v->s;
    const struct invitation *i = v->i;
    *out = (struct message_answer){.admits_outbound = true, .initial_cluster = ""};
    if (i->state == INVITATION_OPEN) {
        out->request = i->refused;
        out->state = ANSWER_REFUSED;
        out->note = i->refusal;
        out->name_taken = i->name_taken;
        out->address_taken = i->address_taken;
        return *i->refused;
    }
    out->request = id_of(t, slice_str(i->request_text));
    if (i->state == INVITATION_ADDING) {
        out->note = turn_printf(t, "Waiting: %s", i->waits_for);
        return *i->waits_for;
    }
    out->state = i->state == INVITATION_JOINING || !is_member(i)   ? ANSWER_GRANTED
                 : i->state == INVITATION_HELD || i->terms.standby ? ANSWER_LEARNER
                                                                   : ANSWER_VOTER;
    out->note = i->history.n > 0 ? i->history.v[i->history.n - 1] : "";
    out->member_id = i->member_id;
    out->cluster_id = t->members.header ? t->members.header->cluster_id : 0;
    for (size_t k = 0; k < t->cluster.endpoints.n; k++)
        if (strcmp(t->cluster.endpoints.v[k], i->request.client_url) != 0 ||
            outbound_is_url(slice_str(i->request.peer_url)))
            texts_add(&out->endpoints, &t->calls.arena, t->cluster.endpoints.v[k]);
    if (is_member(i))
        out->initial_cluster = members_initial_cluster(t, i);
    return i->state != INVITATION_UNDOING;
}

static enum rc put(struct visit *v, enum message_kind kind, struct slice text)
{
    AUTO(mem_free_at) char *key = message_key(v->i->id, kind);
    enum rc rc = calls_put(&v->s->calls, key, text);
    return calls_explain(&v->s->calls, rc, "write to an invitation's mailbox", v->s->err);
}

/* Until its server starts, the newcomer must not wait for a member that has died. */
static bool has_lost_caller(struct turn *t, const struct invitation *i,
                            const struct message_answer *old)
{
    const struct pb_member *m = members_with_id(t, i->member_id);
    struct err *err = t->err;
    struct texts running = {0};
    if (old->callers.n < 2 || !m || m->name.n > 0)
        return false;
    t->err = &(struct err){0};
    const bool is_known = members_list_running(t, i->member_id, &running) == RC_OK;
    t->err = err;
    return is_known && running.n < old->callers.n;
}

static enum rc reply(struct visit *v)
{
    struct turn *t = v->s;
    const struct invitation *i = v->i;
    AUTO(buf_fini) struct buf text = {0};
    struct message_answer answer;
    struct message_answer old;
    enum rc rc = RC_OK;
    /* Another newcomer learns from the accepted request who has used the token. */
    if (*i->request_text && !slice_is(v->box[MESSAGE_REQUEST].value, i->request_text))
        rc = put(v, MESSAGE_REQUEST, slice_str(i->request_text));
    if (rc != RC_OK || !begin_answer(v, &answer))
        return rc;
    if (message_read(&v->token, MESSAGE_ANSWER, v->box[MESSAGE_ANSWER].value, &t->calls.arena,
                     &old) == RC_OK &&
        old.state == answer.state && strcmp(old.request, answer.request) == 0 &&
        strcmp(old.note, answer.note) == 0 && old.admits_outbound &&
        strcmp(old.initial_cluster, answer.initial_cluster) == 0 && !has_lost_caller(t, i, &old))
        return RC_OK;
    /* Other copies of the CA directory can revoke only the certificates that the cluster knows. */
    if (answer.state >= ANSWER_GRANTED)
        rc = publish_all(t);
    if (rc == RC_OK && answer.state >= ANSWER_GRANTED)
        rc = act_on_grant(t, i, DESCRIBE, &answer);
    if (rc == RC_OK && answer.state == ANSWER_GRANTED && is_member(i))
        rc = members_list_running(t, i->member_id, &answer.callers);
    if (rc != RC_OK)
        return rc;
    message_write(&v->token, MESSAGE_ANSWER, &answer, &text);
    return put(v, MESSAGE_ANSWER, buf_slice(&text));
}

/* ---- The end ---- */

static bool has_receipt(struct visit *v)
{
    const struct invitation *i = v->i;
    struct message_receipt receipt;
    return i->state >= INVITATION_JOINING && i->state != INVITATION_UNDOING &&
           message_read(&v->token, MESSAGE_RECEIPT, v->box[MESSAGE_RECEIPT].value,
                        &v->s->calls.arena, &receipt) == RC_OK &&
           strcmp(receipt.request, id_of(v->s, slice_str(i->request_text))) == 0;
}

/* Over SSH, a delivery logs in to each member, and the setup has used most of their rate limit.
 * A token that was used is therefore only published, if the cluster accepts the lists. A resident
 * attendant delivers them at the end of its turn. */
static enum rc publish_revocation(struct turn *t, const struct invitation *i)
{
    struct err *err = t->err;
    t->err = &(struct err){0};
    const bool is_published = i->received && t->a->has_route && publish_all(t) == RC_OK;
    t->err = err;
    return is_published ? RC_OK : delivery_publish(t, NULL);
}

/* The user goes first, so that nothing can be written after the keys are deleted. */
static enum rc close_mailbox(struct turn *t, struct invitation *i)
{
    const char *user = token_user(t, i);
    enum rc rc = accounts_remove(t->calls.client, user, t->err);
    if (rc == RC_OK)
        rc = calls_explain(&t->calls, calls_delete(&t->calls, mailbox_of(t, i), true),
                           "delete an invitation's mailbox", t->err);
    if (rc == RC_OK)
        rc = revoke_name(t, user);
    if (rc == RC_OK) /* the invitation is finished only after its revocation is published */
        rc = publish_revocation(t, i);
    if (rc == RC_OK)
        i->token = "";
    return rc;
}

static enum rc conclude(struct visit *v)
{
    struct turn *t = v->s;
    struct invitation *i = v->i;
    bool had_token = *i->token;
    enum rc rc = notice_voter(t, i);
    if (rc != RC_OK)
        return rc;
    if (had_token && !has_ended(t, i)) {
        if (!has_receipt(v))
            return reply(v);
        i->received = true; /* saved first, because the receipt is deleted with the mailbox */
        rc = invitation_save(t->a->opt.dir, i, t->err);
    }
    if (rc == RC_OK && had_token)
        rc = close_mailbox(t, i);
    if (rc != RC_OK)
        return rc;
    if (i->state == INVITATION_OPEN) {
        i->state = i->cancelled ? INVITATION_CANCELLED : INVITATION_EXPIRED;
        return turn_note(t, i,
                         i->cancelled ? "The invitation %s is cancelled."
                                      : "The invitation %s has expired.",
                         i->id);
    }
    if (i->state == INVITATION_JOINING && !is_member(i)) {
        i->state = INVITATION_USED;
        return turn_note(t, i, "The user %s has joined from %s.", i->terms.user, i->request.from);
    }
    return had_token ? invitation_save(t->a->opt.dir, i, t->err) : RC_OK;
}

/* ---- All invitations ---- */

static enum rc begin_visit(struct visit *v)
{
    struct turn *t = v->s;
    enum rc rc = RC_OK;
    if (!*v->i->token)
        return RC_OK;
    if (token_parse(slice_str(v->i->token), &v->token, NULL) != RC_OK) {
        v->i->cancelled = true; /* the file was edited */
        return RC_OK;
    }
    /* Users with rights on all keys can write any amount of data to other keys of the mailbox. */
    for (enum message_kind k = 0; k < MESSAGE_KINDS && rc == RC_OK; k++) {
        AUTO(mem_free_at) char *key = message_key(v->i->id, k);
        struct pb_range_response one = {0};
        rc = calls_run(&t->calls, METHOD_RANGE, &(struct pb_range_request){.key = slice_str(key)},
                       &one);
        v->box[k] = calls_find(&one, key);
    }
    return calls_explain(&t->calls, rc, "read an invitation's mailbox", t->err);
}

/* One invitation's failure holds up no other, unless the cluster does not answer. */
static bool may_continue(enum rc rc)
{
    return rc != RC_TIMEOUT && rc != RC_CANCELED;
}

static enum rc worse(enum rc before, enum rc now)
{
    return before == RC_OK || !may_continue(now) ? now : before;
}

enum rc admit_all(struct turn *t)
{
    struct visit *visits = mem_calloc(t->list.n + 1, sizeof(*visits));
    size_t n = 0;
    enum rc rc = RC_OK;
    for (size_t k = 0; k < t->list.n && may_continue(rc); k++) {
        struct invitation *i = &t->list.v[k];
        if (invitation_is_finished(i) && t->now_s > i->expires_s + KEPT_S && !*i->hub_key)
            invitation_delete(t->a->opt.dir, i);
        if (invitation_is_finished(i))
            continue;
        struct visit *v = &visits[n++];
        *v = (struct visit){.s = t, .i = i};
        v->rc = begin_visit(v);
        v->rc = v->rc == RC_OK ? advance(v) : v->rc;
        rc = worse(rc, v->rc);
    }
    if (may_continue(rc))
        rc = worse(rc, members_promote(t));
    for (size_t k = 0; k < n; k++) {
        if (may_continue(rc) && visits[k].rc == RC_OK)
            rc = worse(rc, conclude(&visits[k]));
        token_fini(&visits[k].token);
    }
    free(visits);
    return rc;
}

enum rc admit_one(struct turn *t, struct invitation *i)
{
    struct visit v = {.s = t, .i = i};
    if (invitation_is_finished(i))
        return RC_OK;
    enum rc rc = begin_visit(&v);
    if (rc == RC_OK)
        rc = advance(&v);
    if (rc == RC_OK)
        rc = conclude(&v);
    token_fini(&v.token);
    return rc;
}
