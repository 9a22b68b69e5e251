/* survey - collects all keys and all target addresses of a hub, for the administrator's commands
 * (check, explain, who-can, graph).
 *
 * A survey has no rules of its own: every answer comes from ssh/policy/reach.h. Besides the
 * endpoints of a running hub, it includes those that the files predict, so it works before any
 * client has connected. */
#ifndef MOAT_SSH_POLICY_SURVEY_H
#define MOAT_SSH_POLICY_SURVEY_H

#include "ssh/policy/login.h"
#include "ssh/policy/reach.h"

struct permit_survey_key {
    struct permit_survey_key *next;
    struct permit_login login;
    const char *name;    /* the key's comment, or else its fingerprint */
    const char *refusal; /* why the key cannot log in; NULL if it can */
    struct sshconf_at refused_at;
    bool offered; /* this is the certificate from the attempt, not a line of a file */
};

struct permit_survey_target {
    /* If is.account is NULL, the target is a real service, not an endpoint. is.owner is "" if the
     * owner is unknown. For a pattern, is.name is a placeholder that only patterns match. */
    struct permit_endpoint is;
    struct permit_survey_target *next;
    const char *label; /* "tun/localhost:8001", "db:*" */
    bool held;         /* the endpoint exists in the running hub */
};

struct permit_survey { /* This struct must not be moved. */
    struct permit_hub hub;
    struct permit_survey_key *keys;
    struct permit_survey_target *targets;
    struct sshconf_notes notes;
    bool predicts;
    bool hub_runs; /* the hub is running, so a target that is not `held` currently has no owner */
    struct arena arena;
};

/* Fill a survey by calling the following functions in the order of their declarations. The policy
 * is borrowed. */
void permit_survey_init(struct permit_survey *s, const struct permit_policy *policy, bool strict);
/* Add an account's keys. Also adds the attempt's certificate, if there is one and a line names its
 * CA. */
void permit_survey_add_keys(struct permit_survey *s, const struct permit_keys *keys,
                            const char *account, const struct permit_attempt *attempt);
/* Add a copy of an endpoint of the running hub. */
void permit_survey_add_held(struct permit_survey *s, const struct permit_endpoint *e);
void permit_survey_predict(struct permit_survey *s);
void permit_survey_fini(struct permit_survey *s);

/* Return the target with this normalized name, adding it if necessary. A NULL account selects the
 * real service. */
const struct permit_survey_target *
permit_survey_target(struct permit_survey *s, const char *account, const struct address *name);
const struct permit_survey_key *
permit_survey_owner(const struct permit_survey *s,
                    const struct permit_endpoint *e); /* NULL if unknown */

/* Like permit_open, but if the key cannot log in, the verdict is a denial that says so. */
void permit_survey_open(const struct permit_survey *s, const struct permit_survey_key *key,
                        const struct address *asked, struct permit_opening *out);
/* Return true if the key can reach this exact target, assuming that no other endpoint with the same
 * name takes precedence. */
bool permit_survey_reaches(const struct permit_survey *s, const struct permit_survey_key *key,
                           const struct permit_survey_target *addr, struct permit_verdict *out);

/* Add notes about problems that appear only when the files are considered together. */
void permit_survey_review(struct permit_survey *s);

#endif
