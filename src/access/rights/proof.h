/* proof - decides the tests of an access file for every key, and finds counterexamples. */
#ifndef MOAT_ACCESS_RIGHTS_PROOF_H
#define MOAT_ACCESS_RIGHTS_PROOF_H

#include "access/rights/question.h"

/* Once there are this many failures, each test names at most ACCESS_FAILURES_LATE_MAX users, so
 * that the output does not grow with users times tests. */
#define ACCESS_FAILURES_MAX      20000
#define ACCESS_FAILURES_LATE_MAX 3

struct access_failure {
    const struct access_test *test;
    const struct access_user *user; /* NULL if the failure is not about one user */
    struct access_answer answer;    /* the user's; not set for FITS */
    const char *text;               /* one sentence for people, without the test's position */
};

struct access_proof {
    const struct access_failure *failures; /* in the order of the tests */
    size_t failures_n;
    size_t failed;                       /* the number of tests with a failure */
    const struct access_test *undecided; /* set if access_prove fails */
};

struct access_claims {
    const struct access_model *model;
    const struct access_test *tests;
    size_t tests_n;
    struct access_ssh_decider ssh;
};

/* Decide all tests. The result lives in the arena. Fails only if the SSH decider fails; err then
 * gives only the reason. */
MUST_USE enum rc access_prove(const struct access_claims *c, struct arena *a,
                              struct access_proof *out, struct err *err);

/* Answer any question, with the SSH decider if necessary. */
MUST_USE enum rc access_ask(const struct access_claims *c, const struct access_user *u,
                            const struct access_question *q, struct arena *a,
                            struct access_answer *out, struct err *err);

/* Append "line 4 (read: /a)" or "the role app (read: /a)" for an answer that has `some` set. */
void access_answer_cite(struct buf *out, const struct access_answer *answer);

#endif
