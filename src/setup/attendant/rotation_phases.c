/* rotation_phases - the attendant's part of a rotation. A phase is saved before its actions, and
 * each action can be repeated. The attendant's ordinary work renews and publishes the results. */
#include "core/os/atomic_file.h"
#include "pki/ca/issue.h"
#include "pki/ca/rotate.h"
#include "setup/attendant/inner.h"
#include "setup/authority/trust_update.h"

#include <unistd.h>

#define PAUSE_STEP_MS 200u /* the pause grows by this much while nothing changes */
#define PAUSE_MS_MAX  10000u
#define REPEAT        "it needs the recovery key: run `moat pki rotate-ca --recovery-key FILE`"

/* ---- Actions ---- */

static const char *find_old_issuer(struct turn *t, const struct ca_dir *ca)
{
    for (size_t k = 0; k < t->members.members_n; k++) {
        const char *name = arena_string(&t->calls.arena, t->members.members[k].name);
        const struct issued *i = ca_renewable(ca, ca_find(ca, name));
        const struct ca *by = ca_is_valid(ca, i) ? ca_issuer_of(ca, i) : NULL;
        if (by && by->role == CA_ROLE_MEMBERS && !by->retired && rotation_is_old(ca, by) &&
            !ca_key_is_unconfirmed(ca, i->key))
            return name;
    }
    return NULL;
}

/* Make the next change that the phase needs in the record. Returns RC_END if there is none. If
 * `write` is not set, only find out whether there is one. */
static enum rc change_record(struct turn *t, struct ca_dir *ca, unsigned phase, bool write)
{
    static const unsigned signs_from[CA_ROLE_COUNT] = {ROTATION_CLIENTS, ROTATION_ISSUERS};
    for (const struct ca *one = ca->cas; one < ca->cas + ca->cas_n; one++) {
        bool old = rotation_is_old(ca, one);
        if (!old && !one->signs && phase >= signs_from[one->role])
            return write ? rotation_switch(ca, one->role, t->err) : RC_OK;
        if (old && !one->retired && phase == ROTATION_RETIRE)
            return write ? ca_log_event(ca, &(struct event){.kind = EVENT_RETIRE, .ca = one->id},
                                        t->err)
                         : RC_OK;
    }
    const char *member = phase == ROTATION_ISSUERS ? find_old_issuer(t, ca) : NULL;
    if (!member)
        return RC_END;
    return write ? ca_renew(ca, member, false, t->err) : RC_OK;
}

/* Such a client is not revoked, because an operator may have given it the new CAs by hand. */
static enum rc note_missed(struct turn *t, struct ca_dir *ca, const struct rotation_file *f)
{
    const struct rotation_clients list = rotation_list(ca, f, (struct texts){0}, &t->calls.arena);
    enum rc rc = RC_OK;
    for (const struct rotation_client *c = list.v; c < list.v + list.n && rc == RC_OK; c++) {
        if (c->fate != ROTATION_READY && c->fate != ROTATION_UNCONFIRMED)
            continue;
        const struct ca_key *key = c->cert->key; /* a note does not move the certificates */
        struct event note = key->note;
        note.key = key->hash;
        note.missed = !c->confirmed;
        if (note.missed != key->note.missed)
            rc = ca_key_note(ca, note, t->err);
    }
    return rc;
}

static enum rc update_record(struct turn *t, const struct rotation_file *f)
{
    struct ca_dir ca;
    enum rc rc = turn_open_ca(t, &ca);
    if (rc == RC_OK && f->phase == ROTATION_RETIRE)
        rc = note_missed(t, &ca, f);
    while (rc == RC_OK)
        rc = change_record(t, &ca, f->phase, true);
    return turn_close_ca(t, &ca, rc == RC_END ? RC_OK : rc);
}

enum rc rotation_cancel_tokens(struct turn *t, const struct ca_dir *ca)
{
    enum rc rc = RC_OK;
    for (size_t k = 0; k < t->list.n && rc == RC_OK; k++) {
        struct invitation *i = &t->list.v[k];
        const struct issued *cert =
            ca_find(ca, turn_printf(t, ACCOUNTS_INVITATION_PREFIX "%s", i->id));
        if (i->state != INVITATION_OPEN || i->cancelled || !cert ||
            !rotation_is_old(ca, ca_issuer_of(ca, cert)))
            continue;
        i->cancelled = true;
        rc = turn_note(t, i, "The token %s is from a CA that is being replaced: create another.",
                       i->id);
    }
    return rc;
}

/* Read the signed bundle without the old CAs. Returns false unless it can follow the pinned one. */
static bool read_final_bundle(struct turn *t, const struct ca_dir *ca, struct buf *text)
{
    const char *path = turn_printf(t, "%s/" TRUST_UPDATE_FINAL_FILE, ca->dir);
    struct trust_bundle pin;
    struct trust_bundle final;
    return trust_read(ca->dir, &t->calls.arena, &pin, NULL) == RC_OK && pin.pem &&
           atomic_file_read(path, text, NULL) == RC_OK &&
           trust_parse(buf_slice(text), &t->calls.arena, &final, NULL) == RC_OK &&
           trust_check_next(&pin, SLICE_LIT(""), &final, NULL) == RC_OK;
}

bool rotation_has_final_bundle(struct turn *t, const struct ca_dir *ca)
{
    AUTO(buf_fini) struct buf text = {0};
    return read_final_bundle(t, ca, &text);
}

/* Returns false if the directory has no signed bundle without the old CAs. */
static bool pin_final_bundle(struct turn *t, const struct ca_dir *ca)
{
    AUTO(buf_fini) struct buf text = {0};
    struct trust_bundle pin;
    if (trust_read(ca->dir, &t->calls.arena, &pin, NULL) != RC_OK || !pin.pem)
        return false;
    if (strcmp(pin.members, ca_signer(ca, CA_ROLE_MEMBERS)->pem) == 0)
        return true;
    return read_final_bundle(t, ca, &text) &&
           rotation_replace_file(t, ca, TRUST_FILE, buf_slice(&text)) == RC_OK;
}

/* ---- Waiting ---- */

static const char *check_grace(struct turn *t, const struct ca_dir *ca, struct rotation_file *f)
{
    const struct rotation_clients list = rotation_list(ca, f, (struct texts){0}, &t->calls.arena);
    const int64_t end_s = f->reissued_s + f->grace_s;
    char end[EVENT_TIME_LEN + 1];
    event_time(end_s, end);
    f->blocked = t->now_s >= end_s;
    if (!f->blocked)
        return turn_printf(t, "the grace period lasts until %s", end);
    for (const struct rotation_client *c = list.v; c < list.v + list.n && f->force; c++)
        if (c->fate == ROTATION_UNCONFIRMED && !c->confirmed && c->on_member &&
            t->now_s < end_s + ROTATION_EXTRA_S)
            return "the members' own clients are about to renew";
    if (list.count[ROTATION_UNCONFIRMED] + list.count[ROTATION_BY_HAND] == 0 || f->force)
        return "";
    if (f->connected.n > 0)
        return "some clients have not confirmed the new CAs, or are still connected with an old "
               "certificate: renew them and restart their programs, or run `moat pki rotate-ca "
               "--force` to cut them off";
    return "some clients have not confirmed the new CAs: renew or revoke them, or run `moat pki "
           "rotate-ca --force` to finish without them";
}

/* Set f->waits_for, which is "" if the phase is complete. */
static enum rc check_phase(struct turn *t, const struct ca_dir *ca, struct rotation_file *f)
{
    enum rc rc = RC_OK;
    f->waits_for = "";
    f->blocked = true;
    if (f->phase == ROTATION_PREPARE || (f->phase == ROTATION_RETIRE && !pin_final_bundle(t, ca)))
        f->waits_for = REPEAT;
    else if (f->phase < ROTATION_RETIRE)
        rc = rotation_check_clients(t, ca, f);
    /* `moat pki renew --keep` can add a client after the clients' phase. */
    const bool awaits_clients = f->phase == ROTATION_CLIENTS || f->phase == ROTATION_ISSUERS;
    const char *gap = "";
    if (!awaits_clients)
        f->connected = (struct texts){0};
    else
        gap = rotation_find_connections(t, ca, f);
    if (awaits_clients)
        f->waits_for = check_grace(t, ca, f);
    if (rc == RC_OK && f->phase == ROTATION_ISSUERS)
        rc = rotation_cancel_tokens(t, ca);
    if (rc == RC_OK && !*f->waits_for)
        f->waits_for = rotation_check_members(t, ca, f);
    if (!*f->waits_for && !f->force)
        f->waits_for = gap;
    return rc;
}

static enum rc finish(struct turn *t, const struct ca_dir *ca)
{
    enum rc rc = rotation_forget_clients(t, ca);
    if (rc != RC_OK)
        return rc;
    (void)unlink(turn_printf(t, "%s/" ROTATION_FILE, ca->dir));
    turn_report(t, "The rotation of the CAs has finished. " ROTATION_NEW_SNAPSHOT);
    return RC_OK;
}

static enum rc advance(struct turn *t, struct rotation_file *f, bool *changed)
{
    AUTO(ca_close) struct ca_dir ca;
    enum rc rc = turn_read_ca(t, &ca);
    if (rc == RC_OK && change_record(t, &ca, f->phase, false) == RC_OK) {
        *changed = true;
        return update_record(t, f);
    }
    /* The clients' certificates were published earlier in this turn. */
    if (f->phase == ROTATION_CLIENTS && f->reissued_s == 0)
        f->reissued_s = calls_now_s();
    if (rc == RC_OK) /* under the lock, no member is added */
        rc = turn_list_members(t);
    if (rc == RC_OK)
        rc = check_phase(t, &ca, f);
    if (rc != RC_OK)
        return rc;
    if (!*f->waits_for && f->phase == ROTATION_RETIRE)
        return finish(t, &ca);
    if (!*f->waits_for) {
        f->blocked = false;
        turn_report(t, "The rotation of the CAs enters the phase \"%s\".",
                    rotation_phases[++f->phase]);
    }
    return rotation_file_write(t, &ca, f, changed);
}

enum rc rotation_attend(struct turn *t)
{
    struct attendant *a = t->a;
    struct rotation_file f;
    bool changed = false;
    if (t->lock_fd < 0 || blocking_now_ns() < a->rotation_due_ns)
        return RC_OK;
    enum rc rc = rotation_file_read(a->opt.dir, &t->calls.arena, &f, t->err);
    if (rc == RC_OK && f.phase != ROTATION_NONE)
        rc = advance(t, &f, &changed);
    if (rc != RC_OK || changed || f.phase == ROTATION_NONE)
        a->rotation_pause_ms = 0;
    else if (a->rotation_pause_ms < PAUSE_MS_MAX)
        a->rotation_pause_ms += PAUSE_STEP_MS;
    a->rotation_due_ns = blocking_now_ns() + a->rotation_pause_ms * NS_PER_MS;
    return rc;
}
