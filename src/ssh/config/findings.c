#include "ssh/config/findings.h"

#include "ssh/config/words.h"

#include <stdio.h>

/* A note has the form "cause: advice" or "cause; advice". Return a pointer to the separator, or to
 * the end of the text if there is no advice. */
static const char *advice_of(const char *text)
{
    static const char *const verbs[] = {
        " add ",    " append ", " ask ",     " block ",   " change ", " check ",   " chmod ",
        " choose ", " chown ",  " combine ", " convert ", " create ", " fix ",     " give ",
        " indent ", " list ",   " listen ",  " make ",    " merge ",  " move ",    " name ",
        " omit ",   " put ",    " quote ",   " raise ",   " remove ", " replace ", " retype ",
        " run ",    " save ",   " set ",     " shorten ", " sign ",   " to ",      " try ",
        " type ",   " use ",    " write "};
    for (const char *at = text; (at = strpbrk(at, ":;")); at++)
        for (size_t i = 0; i < ARRAY_LEN(verbs); i++)
            if (slice_has_prefix(slice_str(at + 1), slice_str(verbs[i])))
                return at;
    return text + strlen(text);
}

static bool quote_note(const void *subject, struct rule_values *words)
{
    const struct sshconf_note *note = subject;
    const char *advice = advice_of(note->text);
    snprintf(words->got, sizeof(words->got), "%.*s", (int)(advice - note->text), note->text);
    snprintf(words->want, sizeof(words->want), "%s",
             *advice ? advice + 2 : "correct or remove the line");
    return true;
}

void sshconf_findings_add(const struct sshconf_notes *notes, struct rule_report *out)
{
    static const struct diag_rule rules[] = {
        {"ssh-unusable", quote_note, "{got}",
         "an invalid setting prevents startup, and an invalid key line is ignored", "{want}",
         TO(SSHCONF_DEAD)},
        {"ssh-misleading", quote_note, "{got}",
         "a configuration line should not weaken security or have an unexpected effect", "{want}",
         TO(SSHCONF_WARNING), true},
    };
    char where[SSHCONF_WHERE_MAX];
    for (const struct sshconf_note *n = notes->first; n; n = n->next)
        (void)rule_apply(rules, ARRAY_LEN(rules), TO(n->severity), n, sshconf_where(n->at, where),
                         out);
}
