/* question - decides whether a surveyed key reaches an address that a user asks about. */
#ifndef MOAT_SSH_POLICY_QUESTION_H
#define MOAT_SSH_POLICY_QUESTION_H

#include "ssh/policy/survey.h"

struct permit_question {
    char account[ADDRESS_NAME_MAX]; /* "": none was written */
    struct address asked;
    struct address name; /* normalized */
};

/* [ACCOUNT/]PLACE. With an account it is an endpoint, which is assumed if none is known. */
MUST_USE enum rc permit_question_parse(struct permit_survey *s, const char *text,
                                       struct permit_question *t, struct err *err);
/* The first of the target's endpoints, from this place on. */
const struct permit_survey_target *permit_question_endpoint(const struct permit_question *t,
                                                            const struct permit_survey_target *p);
/* Where the name is an endpoint's, the question is about that: the right to a real port of the same
 * number is no yes. */
struct permit_verdict permit_question_answer(const struct permit_survey *s,
                                             const struct permit_survey_key *key,
                                             const struct permit_question *t);

#endif
