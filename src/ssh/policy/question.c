#include "ssh/policy/question.h"

#include "core/base/mem.h"
#include "ssh/policy/keys.h"

#include <stdio.h>

enum rc permit_question_parse(struct permit_survey *s, const char *text, struct permit_question *t,
                              struct err *err)
{
    const struct enrol_record *device = enrol_find(&s->records, text);
    if (device && device->listen > 0)
        text = arena_printf(&s->arena, "%s/%d", s->enrolled->account.name, (int)device->listen);
    else if (device || enrol_name_is_valid(text))
        return err_set(err, RC_NOT_FOUND,
                       "no device named \"%s\" has a tunnel endpoint; expected HOST:PORT, "
                       "unix:/PATH or a name from \"moat hub invite --list\"",
                       text);
    size_t n = strcspn(text, "/:~");
    if (n > 0 && text[n] == '/') {
        snprintf(t->account, sizeof(t->account), "%.*s", (int)n, text);
        text += n + 1;
    }
    AUTO(mem_free_at)
    char *whole = mem_printf("%s%s", text[strspn(text, "0123456789")] ? "" : "localhost:", text);
    enum rc rc = address_parse(whole, &t->asked, err);
    if (rc != RC_OK)
        return rc;
    struct address endpoint;
    t->name = t->asked;
    address_normalize(&t->name);
    if (permit_name(&t->name, &endpoint) && (endpoint.is_path || address_eq(&endpoint, &t->name)))
        t->name = endpoint;
    else if (t->account[0])
        return err_set(
            err, RC_INVALID,
            "invalid tunnel endpoint: expected ACCOUNT/localhost:PORT or ACCOUNT/unix:/PATH");
    if (t->account[0])
        permit_survey_target(s, t->account, &t->name);
    return RC_OK;
}

const struct permit_survey_target *
permit_question_endpoint(const struct permit_survey *s, const struct permit_question *t,
                         const struct permit_survey_target *after)
{
    const struct permit_endpoint *e = (const void *)after;
    while ((e = s->hub.next(s->hub.arg, &t->name, e)))
        if (!t->account[0] || strcmp(e->account, t->account) == 0)
            break;
    return (const void *)e;
}

static void note_absence(const struct permit_survey_target *p, struct permit_verdict *v)
{
    size_t n = strlen(v->text);
    if (p && !p->held)
        snprintf(v->text + n, sizeof(v->text) - n,
                 "; the tunnel endpoint's owner is not connected");
}

struct permit_verdict permit_question_answer(const struct permit_survey *s,
                                             const struct permit_survey_key *key,
                                             const struct permit_question *t)
{
    const struct permit_survey_target *first =
        s->hub.strict ? NULL : permit_question_endpoint(s, t, NULL);
    struct permit_opening o;
    struct permit_verdict v;
    permit_survey_open(s, key, &t->asked, &o);
    if (s->hub_runs)
        note_absence((const void *)o.endpoint, &o.verdict);
    if (!first || !o.verdict.allowed || (o.endpoint && !t->account[0]))
        return o.verdict;
    for (const struct permit_survey_target *p = first; p; p = permit_question_endpoint(s, t, p))
        if (permit_survey_reaches(s, key, p, &v))
            return v;
    o.verdict.allowed = !t->account[0] && o.dials && !o.skips_published;
    snprintf(o.verdict.text, sizeof(o.verdict.text),
             "this key %s the tunnel endpoint %s: to allow that, add grants: [{endpoint: '%s', to: "
             "'key:%s'}] to the policy",
             o.dials ? "would reach a real service at this address, not" : "may not connect to",
             first->label, first->label, key->login.fingerprint);
    return o.verdict;
}

struct permit_verdict permit_question_listen(struct permit_survey *s,
                                             const struct permit_survey_key *key,
                                             const struct permit_question *t)
{
    struct permit_listening l = {0};
    /* Ignore endpoints that are only configured and do not exist yet, because any permitted key
     * could be the first to listen. */
    s->predicts = false;
    if (!key->refusal && (!t->account[0] || strcmp(key->login.account, t->account) == 0))
        permit_listen(&s->hub, &key->login, &t->asked, &l);
    s->predicts = true;
    l.verdict.allowed |= l.verdict.cause == PERMIT_TAKEN && l.invites;
    return l.verdict;
}

const char *permit_question_public(const struct permit_survey *s, const struct permit_question *t)
{
    const struct permit_survey_target *p = permit_question_endpoint(s, t, NULL);
    while (p && !p->is.published)
        p = permit_question_endpoint(s, t, p);
    if (!p || t->name.is_path)
        return p ? "every local user whom the published socket's permissions admit" : NULL;
    const struct permit_survey_key *owner = permit_survey_owner(s, &p->is);
    return owner && owner->login.rules.gateway_ports.value == SSHCONF_GATEWAY_NO
               ? "every local user, because the port is published"
               : "every local user, and other machines as GatewayPorts allows, because the port is "
                 "published";
}
