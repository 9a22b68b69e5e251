/* rule - what can be wrong with something: tables of what a rule looks at, what it says when it is
 * broken, and how that is mended.
 *
 * Rules are pure. They judge what others have read or heard: a file, a certificate, a handshake.
 * Each kind of subject has a table of its own, and a function that applies it. What is found names
 * the cause, not its consequences: a rule that is the last for its subject ends the search there.
 */
#ifndef MOAT_CORE_DIAG_RULE_H
#define MOAT_CORE_DIAG_RULE_H

#include "core/base/buf.h"
#include "core/base/cc.h"

#include <stdbool.h>
#include <stddef.h>

/* What a rule has seen, for its sentences. */
struct rule_values {
    char who[256];
    char got[512];
    char want[512];
};

struct diag_rule {
    const char *id; /* for scripts: never changes */
    /* Fills the words that its sentences need. */
    bool (*broken)(const void *subject, struct rule_values *words);
    /* In plain words. {who}, {got} and {want} are what `broken` has seen, {file} is where the
     * subject was found, {path} the same as a word of a command line. */
    const char *cause;
    const char *rule;
    const char *fix;
    unsigned about; /* the kinds of subject, as bits that its table defines */
    bool warning;   /* it works, for now */
    bool last;      /* if broken, no later rule can judge this subject */
};

struct rule_finding {
    const struct diag_rule *rule;
    char *where;
    char *cause;
    char *fix;
};

struct rule_report {
    struct rule_finding *v;
    size_t n;
};

/* Judge a subject by the rules that are about it. False: one is broken, warnings not counted. */
bool rule_apply(const struct diag_rule *rules, size_t n, unsigned about, const void *subject,
                const char *where, struct rule_report *out);
void rule_report_fini(struct rule_report *r);

/* Append a word of a command line in a fix, quoted for the shell if it needs that. */
void rule_append_shell_word(struct buf *out, const char *word);

#endif
