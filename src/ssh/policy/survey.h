/* survey - all keys and all places of a hub side by side, for an administrator's questions.
 *
 * It has no rules of its own: each answer is ssh/policy/reach.h's. Beside the endpoints of a
 * running hub it has those that the files foresee, so it can be asked before anybody has connected.
 */
#ifndef MOAT_SSH_POLICY_SURVEY_H
#define MOAT_SSH_POLICY_SURVEY_H

#include "ssh/policy/login.h"
#include "ssh/policy/reach.h"

struct permit_survey_key {
    struct permit_survey_key *next;
    struct permit_login login;
    const char *name;    /* its comment, or else its fingerprint */
    const char *refusal; /* why it cannot log in; NULL: it can */
    struct sshconf_at refused_at;
    bool offered; /* it is the attempt's certificate, not a line of a file */
};

struct permit_survey_target {
    /* Without an account it is a real place. The owner is "" if it is not known. For a pattern, the
     * name is one that only patterns fit. */
    struct permit_endpoint is;
    struct permit_survey_target *next;
    const char *label; /* "tun/localhost:8001", "db:*" */
    bool held;         /* in the running hub */
};

struct permit_survey { /* it must not be moved */
    struct permit_hub hub;
    struct permit_survey_key *keys;
    struct permit_survey_target *targets;
    struct sshconf_notes notes;
    bool predicts;
    bool hub_runs; /* so a place that is not held has no owner now */
    struct arena arena;
};

/* Fill it in this order. The policy is borrowed. */
void permit_survey_init(struct permit_survey *s, const struct permit_policy *policy, bool strict);
/* An account's keys, and the attempt's certificate if it has one, unless no line names its CA. */
void permit_survey_add_keys(struct permit_survey *s, const struct permit_keys *keys,
                            const char *account, const struct permit_attempt *attempt);
void permit_survey_add_held(struct permit_survey *s, const struct permit_endpoint *e); /* copies */
void permit_survey_predict(struct permit_survey *s);
void permit_survey_fini(struct permit_survey *s);

/* The place of this normalized name, which is added if it is not there. account NULL: the real one.
 */
const struct permit_survey_target *
permit_survey_target(struct permit_survey *s, const char *account, const struct address *name);
const struct permit_survey_key *permit_survey_owner(const struct permit_survey *s,
                                                    const struct permit_endpoint *e); /* or NULL */

/* permit_open, but for a key that cannot log in the verdict says that. */
void permit_survey_open(const struct permit_survey *s, const struct permit_survey_key *key,
                        const struct address *asked, struct permit_opening *out);
/* Can the key get to this very place, if no other endpoint of that name is in the way? */
bool permit_survey_reaches(const struct permit_survey *s, const struct permit_survey_key *key,
                           const struct permit_survey_target *addr, struct permit_verdict *out);

/* Add notes on what shows only when the files are read together. */
void permit_survey_review(struct permit_survey *s);

#endif
