/* words - splits an input line of txn or watch into words, and parses the comparisons of txn.
 *
 * A word is either in double quotes with Go's escapes, in single quotes without escapes, or
 * unquoted up to the next space. An unmatched quote is dropped, as in etcdctl's Argify. */
#ifndef MOAT_CMD_CTL_WORDS_H
#define MOAT_CMD_CTL_WORDS_H

#include "core/base/arena.h"
#include "core/base/err.h"
#include "wire/etcd.h"

#define WORDS_MAX 256 /* maximum number of words in a line */

struct words {
    char *v[WORDS_MAX + 1]; /* NULL-terminated list of strings in the arena */
    int n;
    struct err odd; /* a warning, if etcdctl's rules split the line in a surprising way */
};

/* Split a line into words. Returns RC_INVALID for an invalid escape sequence, and RC_LIMIT for too
 * many words. */
MUST_USE enum rc words_split(struct slice line, struct arena *arena, struct words *out,
                             struct err *err);

/* Parse a comparison such as `mod("key") > "0"`. Sets every field of *out except the range end; the
 * strings are allocated in the arena. On failure, err has etcdctl's message. */
MUST_USE enum rc words_compare(struct slice line, struct arena *arena, struct pb_compare *out,
                               struct err *err);

#endif
