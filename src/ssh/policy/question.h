/* question - decides whether a surveyed key reaches an address that a user asks about. */
#ifndef MOAT_SSH_POLICY_QUESTION_H
#define MOAT_SSH_POLICY_QUESTION_H

#include "ssh/policy/survey.h"

struct permit_question {
    char account[ADDRESS_NAME_MAX]; /* "": none was written */
    struct address asked;
    struct address name; /* normalized */
};

/* Parse [ACCOUNT/]ADDRESS. With an account, it is an endpoint, which is added to s if new. A
 * device's name stands for its endpoint; returns RC_NOT_FOUND if there is no such device. */
MUST_USE enum rc permit_question_parse(struct permit_survey *s, const char *text,
                                       struct permit_question *t, struct err *err);
/* Return the next endpoint that the question names, or NULL. A NULL `after` gives the first. */
const struct permit_survey_target *
permit_question_endpoint(const struct permit_survey *s, const struct permit_question *t,
                         const struct permit_survey_target *after);
/* If the address names an endpoint, the right to a real port with that number does not count. */
struct permit_verdict permit_question_answer(const struct permit_survey *s,
                                             const struct permit_survey_key *key,
                                             const struct permit_question *t);
/* Decide whether the key may listen on the address. A key whose line names the address counts even
 * while another key owns the endpoint. */
struct permit_verdict permit_question_listen(struct permit_survey *s,
                                             const struct permit_survey_key *key,
                                             const struct permit_question *t);
/* Return a constant phrase that says who reaches the endpoint without a key, or NULL. */
const char *permit_question_public(const struct permit_survey *s, const struct permit_question *t);

#endif
