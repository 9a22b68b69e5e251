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
    /* Text of any length for {fix}, or NULL. Allocate it only if the rule is violated; rule_apply
     * frees it. */
    char *fix;
};

struct diag_rule {
    const char *id; /* a stable identifier for scripts */
    /* Return true if the subject violates the rule, and fill in the values that the messages
     * need. */
    bool (*broken)(const void *subject, struct rule_values *words);
    /* Message templates. {who}, {got}, {want} and {fix} are replaced with the values that the
     * function `broken` fills in. {file} is where the checked object was found, and {path} is that
     * location quoted for the shell. */
    const char *cause;
    const char *rule;
    const char *fix;
    unsigned about;  /* bits for the kinds of checked object that the rule applies to */
    bool warning;    /* a violation is only a warning: the checked object is still usable */
    bool last;       /* after a violation, skip the later rules for the checked object */
    const char *cis; /* the control in the CIS Kubernetes Benchmark, such as "2.2", or NULL */
};

struct rule_finding {
    const struct diag_rule *rule;
    char *where;
    char *cause;
    char *fix;
    struct diag_rule *own_rule; /* the copy that `rule` points to after rule_report_add, or NULL */
};

/* An item that was checked, or that could not be checked. */
struct rule_scope {
    char *what;    /* such as "the settings in /etc/moat/moat.yaml" */
    char *why_not; /* NULL if it was checked; otherwise the reason, and what to do */
};

struct rule_report {
    struct rule_finding *v;
    size_t n;
    struct rule_scope *scope;
    size_t scope_n;
};

/* Check a subject against the rules that match `about`, and add the findings to out. Returns false
 * if a rule other than a warning is violated. */
bool rule_apply(const struct diag_rule *rules, size_t n, unsigned about, const void *subject,
                const char *where, struct rule_report *out);
/* Add a finding whose texts are complete, such as one that another process reported. The strings
 * are copied, and so are the rule's id, rule, cis and warning. */
void rule_report_add(struct rule_report *r, const struct diag_rule *rule, const char *where,
                     const char *cause, const char *fix);
/* Record that something was checked. Recording the same text again has no effect. */
void rule_report_checked(struct rule_report *r, const char *what_format, ...) PRINTF(2, 3);
/* Record that something could not be checked, and why. */
void rule_report_skipped(struct rule_report *r, const char *what, const char *why_format, ...)
    PRINTF(3, 4);
void rule_report_fini(struct rule_report *r);

/* Append a word of a suggested command, quoted for the shell if necessary. */
void rule_append_shell_word(struct buf *out, const char *word);

#endif
