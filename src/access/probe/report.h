/* report - the findings of `moat probe`, their text and JSON forms, and the exit status.
 *
 * The probes of etcd servers and of SSH servers fill the same report. {0} is an empty report. The
 * report copies all text, and escapes it on output, so callers may pass text from a server. */
#ifndef MOAT_ACCESS_PROBE_REPORT_H
#define MOAT_ACCESS_PROBE_REPORT_H

#include "access/rights/key_set.h"
#include "core/base/buf.h"

enum probe_verdict {
    PROBE_ALLOWED,   /* allowed, and the file gives the right, or there is no file */
    PROBE_DENIED,    /* denied, and the file does not give the right, or there is no file */
    PROBE_EXCESS,    /* allowed, but the file does not give the right */
    PROBE_MISSING,   /* denied, but the file gives the right */
    PROBE_INHERENT,  /* allowed by the server itself, so that no file can remove the right */
    PROBE_UNDECIDED, /* the attempt got no answer that proves anything */
    PROBE_SKIPPED,   /* not tried, because the operation has no harmless form */
};

struct probe_finding {
    const char *action; /* one word: "read", "compact", "reach" */
    const char *target; /* what the action applies to, such as a pattern or an address, or NULL */
    enum probe_verdict verdict;
    unsigned line;       /* the line of the file that gives the right, or 0 */
    const char *detail;  /* the cause, printed after the verdict, or NULL */
    struct key_set keys; /* the exact keys of a read or a write, for the JSON form */
};

struct probe_report {
    const char *url;    /* the server, as the operator named it; not copied */
    const char *file;   /* the name of the access file, or NULL; not copied */
    const char *server; /* the program that answered, or NULL; see probe_report_printf */
    const char *user;   /* whom the server took the credential for, or NULL */
    bool forwards_only; /* without a file, the findings judge an SSH key as a key for tunnels */
    struct probe_finding *v;
    size_t n;
    const char **notes;
    size_t notes_n;
    struct arena arena;
};

void probe_report_fini(struct probe_report *r);

/* Format a text that is valid until probe_report_fini. */
const char *probe_report_printf(struct probe_report *r, const char *fmt, ...) PRINTF(2, 3);

/* Append a copy of the finding. Findings are printed in this order. */
void probe_report_add(struct probe_report *r, const struct probe_finding *finding);

/* Append a sentence that is printed before the findings, such as "authentication is disabled". */
void probe_report_note(struct probe_report *r, const char *fmt, ...) PRINTF(2, 3);

/* Return the verdict for an attempt with a definite answer. `given` says whether the file gives the
 * right, and is ignored if the report has no file. */
enum probe_verdict probe_report_verdict(const struct probe_report *r, bool allowed, bool given);

/* Return the exit status: 1 if a right is in excess, otherwise 2 if an attempt is undecided,
 * otherwise 0. With `strict` and a file, missing and inherent rights also give 1. */
int probe_report_status(const struct probe_report *r, bool strict);

void probe_report_text(const struct probe_report *r, bool strict, struct buf *out);
void probe_report_json(const struct probe_report *r, bool strict, struct buf *out);

#endif
