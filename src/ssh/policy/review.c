/* Warns about lines that are valid by themselves, but that another file makes ineffective
 * (ssh/policy/survey.h). */
#include "core/base/text.h"
#include "ssh/policy/match.h"
#include "ssh/policy/survey.h"

/* A report lists about this many bytes of key names; a longer list is split over several
 * reports. */
#define NAMES_BYTES 500

static void review_rule(struct permit_survey *s, enum permit_section section,
                        const struct permit_rule *r)
{
    const struct permit_survey_target *addr =
        section == PERMIT_GRANTS ? permit_survey_target(s, r->account, &r->addr) : NULL;
    bool literal = addr && !strpbrk(addr->label, "*?") && strcmp(r->addr.name, "any") != 0;
    bool has_account = !r->account;
    bool works = !r->to_account && !r->to_key && !addr;
    struct permit_verdict v = {.text = "no authorized key matches the rule's \"to\" field"};
    for (const struct permit_survey_key *k = s->keys; k; k = k->next) {
        const struct permit_login *l = &k->login;
        has_account = has_account || permit_match_rule(r, l->account, &r->addr) != PERMIT_MISSES;
        if (section == PERMIT_LIMITS && r->to_key && strcmp(r->to_key, l->ca_fingerprint) == 0)
            sshconf_note(
                &s->notes, SSHCONF_WARNING, r->at,
                "\"%s\" does not apply to certificates signed by this CA; use to: 'account:%s'",
                r->text, l->account);
        bool limits = section == PERMIT_LIMITS && permit_rule_is_for(r, l->account, l->fingerprint);
        if (!works && (limits || permit_match_login(r, l)))
            works = !literal || permit_survey_reaches(s, k, addr, &v) || v.allowed;
        else if (l->options.cert_authority && r->to_key)
            /* The key that the rule names might log in with a certificate from this CA, so assume
             * that the rule has an effect. */
            works = true;
    }
    if (!has_account || !works)
        sshconf_note(&s->notes, SSHCONF_WARNING, r->at, "\"%s\" has no effect: %s", r->text,
                     has_account
                         ? v.text
                         : "no key may log in to the account that the tunnel endpoint belongs to");
}

/* Find another key that could take this address with a remote forward, although that key's
 * permitlisten does not name the address. */
static const struct permit_survey_key *find_squatter(const struct permit_survey *s,
                                                     const struct permit_survey_key *key,
                                                     const struct address *name)
{
    for (const struct permit_survey_key *k = s->keys; k; k = k->next) {
        struct permit_listening l;
        if (k->record || k == key || k->refusal)
            continue;
        permit_listen(&s->hub, &k->login, name, &l);
        bool near = strcmp(k->login.account, key->login.account) == 0 || l.bind_count > 0;
        if (l.verdict.allowed && near && !l.invites && address_eq(&l.name, name))
            return k;
    }
    return NULL;
}

static void review_permitopen(struct permit_survey *s, const struct permit_survey_key *key,
                              const struct sshconf_permit *p)
{
    struct permit_opening o;
    struct address addr;
    char where[SSHCONF_WHERE_MAX];
    if (!p->literal || strcmp(p->name, "*") == 0 || !permit_address_of(p, &addr))
        return;
    permit_survey_open(s, key, &addr, &o);
    const struct permit_survey_key *other = o.dials ? find_squatter(s, key, &o.addr) : NULL;
    if (!o.verdict.allowed)
        sshconf_note(&s->notes, SSHCONF_WARNING, key->login.at,
                     "permitopen=\"%s\" has no effect: %s", p->text, o.verdict.text);
    else if (other && !s->hub.strict)
        sshconf_note(&s->notes, SSHCONF_NOTE, key->login.at,
                     "when no real service listens on %s, the key at %s can receive that address's "
                     "connections through a remote forward. To prevent this, add reserve: ['%s'] "
                     "to the policy",
                     p->text, sshconf_where(other->login.at, where), p->text);
}

static void review_target(struct permit_survey *s, const struct permit_survey_target *addr)
{
    const struct permit_survey_target *first = permit_survey_alike(s, &addr->is.name);
    char where[SSHCONF_WHERE_MAX];
    while (strcmp(first->label, addr->label) != 0)
        first = first->alike;
    if (first != addr)
        sshconf_note(&s->notes, SSHCONF_WARNING, addr->is.at,
                     "the key at %s is also configured to listen on %s; the first key to listen "
                     "will own the tunnel endpoint",
                     sshconf_where(first->is.at, where), addr->label);
}

static void note_invited(struct permit_survey *s, const struct permit_survey_target *addr,
                         struct buf *names)
{
    char name[ADDRESS_TEXT_MAX];
    if (names->n > 0)
        sshconf_note(&s->notes, SSHCONF_NOTE, addr->is.at,
                     "permitlisten also lets every unrestricted key of the account connect to %s: "
                     "%.*s. To exclude a key, begin its line with restrict,port-forwarding",
                     address_format(&addr->is.name, name), (int)names->n, (const char *)names->p);
    buf_clear(names);
}

/* In moat, a permitlisten that names an address also lets the account's unrestricted keys connect
 * to it. Report those keys. In OpenSSH, permitlisten only restricts, so an administrator may not
 * expect this. */
static void review_invitation(struct permit_survey *s, const struct permit_survey_target *addr)
{
    AUTO(buf_fini) struct buf names = {0};
    for (const struct permit_survey_key *k = s->keys; k; k = k->next) {
        struct permit_verdict v;
        if (k->login.options.restricted || !permit_survey_reaches(s, k, addr, &v) ||
            !slice_has_prefix(slice_str(v.rule), SLICE_LIT("permitlisten")))
            continue;
        buf_printf(&names, "%s%s", names.n ? ", " : "", k->name);
        if (names.n > NAMES_BYTES)
            note_invited(s, addr, &names);
    }
    note_invited(s, addr, &names);
}

/* Return true if the key file's parser has already reported why this key cannot log in. */
static bool is_noted(const struct permit_survey *s, const struct permit_survey_key *key)
{
    static const char *const causes[] = {"RequiredRSASize", "comes first"};
    for (const struct sshconf_note *n = s->notes.first; n; n = n->next) {
        if (!sshconf_at_eq(n->at, key->login.at))
            continue;
        for (size_t i = 0; i < ARRAY_LEN(causes); i++)
            if (strstr(n->text, causes[i]) && strstr(key->refusal, causes[i]))
                return true;
        if (n->severity == SSHCONF_DEAD)
            return true;
    }
    return false;
}

/* Warn about a line that allows no login. Several accounts may share a file, so report the line
 * once, and only if it fails for all of them. */
static void review_refusal(struct permit_survey *s, const struct permit_survey_key *key)
{
    bool earlier = true;
    for (const struct permit_survey_key *k = s->keys; k; k = k->next) {
        earlier = earlier && k != key;
        if ((earlier || !k->refusal) && sshconf_at_eq(k->login.at, key->login.at))
            return;
    }
    if (!is_noted(s, key))
        sshconf_note(&s->notes, SSHCONF_WARNING, key->login.at, "this line allows no login: %s",
                     key->refusal);
}

/* If the hub's configuration was generated from an access file ("moat access ssh"), report every
 * enrolled key. The tests in the access file do not cover such keys. */
static void review_generated(struct permit_survey *s)
{
    bool is_generated =
        text_contains(slice_before(s->hub.policy->text, '\n'), PERMIT_GENERATED_MARK);
    for (const struct permit_survey_key *k = s->keys; k; k = k->next)
        is_generated |= k->login.is_generated;
    for (const struct permit_survey_key *k = s->keys; is_generated && k; k = k->next)
        if (k->record && !k->refusal)
            sshconf_note(&s->notes, SSHCONF_DEAD, k->login.at,
                         "an access file manages this hub, but its tests do not cover the enrolled "
                         "key %s; add the key to the access file, and run: moat hub revoke %s",
                         k->name, k->record->name);
}

void permit_survey_review(struct permit_survey *s)
{
    bool has_unrestricted = false;
    review_generated(s);
    for (const struct permit_survey_key *k = s->keys; k; k = k->next) {
        has_unrestricted = has_unrestricted || !k->login.options.restricted;
        /* Do not warn about an enrolled key that has expired: it was invited for a limited time
         * (--for). */
        if (k->refusal && !(k->record && strstr(k->refusal, "entry expired")))
            review_refusal(s, k);
    }
    for (const struct permit_survey_target *p = s->targets; p; p = p->next) {
        review_target(s, p);
        if (p->is.invites && has_unrestricted)
            review_invitation(s, p);
    }
    for (const struct permit_survey_key *k = s->keys; k; k = k->next)
        for (size_t i = 0; !k->refusal && i < k->login.options.open.n; i++)
            review_permitopen(s, k, &k->login.options.open.entries[i]);
    for (enum permit_section i = 0; i < PERMIT_SECTION_COUNT; i++) {
        for (const struct permit_rule *r = s->hub.policy->rules[i]; r; r = r->next) {
            if (s->hub.strict && i != PERMIT_LIMITS)
                sshconf_note(&s->notes, SSHCONF_WARNING, r->at,
                             "\"%s\" has no effect with --strict-openssh", r->text);
            else
                review_rule(s, i, r);
        }
    }
}
