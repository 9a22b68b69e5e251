/* question - what a test or `moat access who-can` asks, and what a user's rights answer. */
#ifndef MOAT_ACCESS_RIGHTS_QUESTION_H
#define MOAT_ACCESS_RIGHTS_QUESTION_H

#include "access/rights/model.h"
#include "core/base/buf.h"
#include "core/base/err.h"

struct access_question {
    enum access_ask {
        ACCESS_ASK_READ,
        ACCESS_ASK_WRITE,
        ACCESS_ASK_MAY,
        ACCESS_ASK_REACH,
        ACCESS_ASK_LISTEN,
    } kind;
    struct key_interval keys; /* for READ and WRITE */
    enum access_may may;      /* for MAY */
    struct slice address;     /* for REACH and LISTEN, as written; followed by a NUL */
};

/* Parse a key, or a prefix with a final "*". The error gives only the reason. */
MUST_USE enum rc access_pattern_parse(struct arena *a, struct slice text, struct key_interval *out,
                                      struct err *err);
/* If a valid pattern looks like another notation, return a phrase such as "a regular expression".
 * Otherwise return NULL. */
const char *access_pattern_foreign_syntax(struct slice text);
/* Parse "read PATTERN", "write PATTERN", "reach ADDRESS", "listen ADDRESS" or a word of `may:`. The
 * key or prefix may be quoted as by key_text_quoted. The error gives only the reason. */
MUST_USE enum rc access_question_parse(struct arena *a, struct slice text,
                                       struct access_question *out, struct err *err);
void access_question_text(struct buf *out, const struct access_question *q); /* for people */
const char *access_question_verb(const struct access_question *q);           /* its first word */
bool access_question_is_ssh(const struct access_question *q);                /* REACH or LISTEN */

/* How much of a question, which can name many keys or addresses, a user is allowed. The strings
 * are for people, and safe to print. */
struct access_answer {
    bool some;
    bool all;
    /* If `some`: an allowed example, and the line and the text of the rule that allows it. */
    struct slice allowed; /* a key or an address; empty for MAY */
    unsigned line;
    const char *rule;  /* such as "read: /a" or "may: root" */
    struct slice role; /* of the grant, if it comes from a cluster */
    /* The user has no such read permission, but may take a snapshot, which contains every key.
     * `some` is then set, and `all` is not. */
    bool by_snapshot;
    /* If not `all`: a refused example. */
    struct slice refused;
};

/* Answers REACH and LISTEN questions, which need the hub's decision code. `answer` allocates in the
 * arena, and fails only if it cannot decide, for example because the address is malformed. Its
 * error gives only the reason. */
struct access_ssh_decider {
    enum rc (*answer)(void *context, const struct access_user *u, const struct access_question *q,
                      struct arena *a, struct access_answer *out, struct err *err);
    void *context;
};

/* Answer a READ, WRITE or MAY question. u is NULL for a certificate whose name is not a user. */
struct access_answer access_answer(const struct access_user *u, const struct access_question *q,
                                   struct arena *a);

/* Return an answer in which only `some` and the fields about the rule are set. */
struct access_answer access_answer_of_may(const struct access_user *u, enum access_may may,
                                          struct arena *a);
struct access_answer access_answer_of_grant(const struct access_grant *g, struct arena *a);

/* One test of an access file. An entry with a list of questions becomes one test per question. */
struct access_test {
    enum { ACCESS_TEST_CAN, ACCESS_TEST_CANNOT, ACCESS_TEST_ONLY, ACCESS_TEST_FITS } kind;
    unsigned line;
    /* One user for CAN and CANNOT. For ONLY, the listed users in the order of the model. */
    const struct access_user *const *users;
    size_t users_n;
    struct access_question question; /* not for FITS */
    uint64_t quota;                  /* for FITS, in bytes */
    uint64_t retention_s;            /* for FITS; 0 if the test names none */
};

#endif
