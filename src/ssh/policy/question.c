#include "ssh/policy/question.h"

#include "core/base/mem.h"

#include <stdio.h>

enum rc permit_question_parse(struct permit_survey *s, const char *text, struct permit_question *t,
                              struct err *err)
{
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

const struct permit_survey_target *permit_question_endpoint(const struct permit_question *t,
                                                            const struct permit_survey_target *p)
{
    while (p && !(p->is.account && address_eq(&p->is.name, &t->name) &&
                  (!t->account[0] || strcmp(p->is.account, t->account) == 0)))
        p = p->next;
    return p;
}

static void note_absence(const struct permit_survey *s, const struct permit_endpoint *e,
                         struct permit_verdict *v)
{
    size_t n = strlen(v->text);
    for (const struct permit_survey_target *p = s->targets; p; p = p->next)
        if (&p->is == e && !p->held)
            snprintf(v->text + n, sizeof(v->text) - n,
                     "; the tunnel endpoint's owner is not connected");
}

struct permit_verdict permit_question_answer(const struct permit_survey *s,
                                             const struct permit_survey_key *key,
                                             const struct permit_question *t)
{
    const struct permit_survey_target *first =
        s->hub.strict ? NULL : permit_question_endpoint(t, s->targets);
    struct permit_opening o;
    struct permit_verdict v;
    permit_survey_open(s, key, &t->asked, &o);
    if (s->hub_runs)
        note_absence(s, o.endpoint, &o.verdict);
    if (!first || !o.verdict.allowed || (o.endpoint && !t->account[0]))
        return o.verdict;
    for (const struct permit_survey_target *p = first; p; p = permit_question_endpoint(t, p->next))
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
