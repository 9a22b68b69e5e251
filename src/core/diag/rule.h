/* rule - table-driven diagnostic rules. Each rule has a check, a description of the problem, and a
 * fix.
 *
 * Rules have no side effects. They examine a subject that the caller has already obtained, such as
 * a file, a certificate or a handshake. Each kind of subject has its own table of rules. Findings
 * should name the cause and not its consequences, so a failed rule that is marked `last` stops
 * further checks of that subject. */
#ifndef MOAT_CORE_DIAG_RULE_H
#define MOAT_CORE_DIAG_RULE_H

#include "core/base/buf.h"
#include "core/base/cc.h"

#include <stdbool.h>
#include <stddef.h>

/* The values that a rule's check provides for the placeholders in its messages. */
struct rule_values {
    char who[256];
    char got[512];
    char want[512];
};

struct diag_rule {
    const char *id; /* a stable identifier for scripts */
    /* Return true if the subject violates the rule, and fill in the values that the messages
     * need. */
    bool (*broken)(const void *subject, struct rule_values *words);
    /* Message templates. {who}, {got} and {want} are replaced with the values that the function
     * `broken` fills in. {file} is where the checked object was found, and {path} is that location
     * quoted for the shell. */
    const char *cause;
    const char *rule;
    const char *fix;
    unsigned about; /* bits for the kinds of checked object that the rule applies to */
    bool warning;   /* a violation is only a warning: the checked object is still usable */
    bool last;      /* after a violation, skip the later rules for the checked object */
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

/* Check a subject against the rules that match `about`, and add the findings to out. Returns false
 * if a rule other than a warning is violated. */
bool rule_apply(const struct diag_rule *rules, size_t n, unsigned about, const void *subject,
                const char *where, struct rule_report *out);
void rule_report_fini(struct rule_report *r);

/* Append a word of a suggested command, quoted for the shell if necessary. */
void rule_append_shell_word(struct buf *out, const char *word);

#endif
