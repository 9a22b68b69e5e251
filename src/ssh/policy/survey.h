/* survey - collects all keys and all target addresses of a hub, for the administrator's commands
 * (check, explain, who-can, graph).
 *
 * A survey has no rules of its own: every answer comes from ssh/policy/reach.h. Besides the tunnel
 * endpoints of a running hub, it includes those that the files predict, so it works before any
 * client has connected. */
#ifndef MOAT_SSH_POLICY_SURVEY_H
#define MOAT_SSH_POLICY_SURVEY_H

#include "core/base/map.h"
#include "ssh/enrol/records.h"
#include "ssh/policy/login.h"
#include "ssh/policy/reach.h"

struct permit_survey_key {
    struct permit_survey_key *next;
    size_t number;                     /* the position in the list, from 0 */
    const struct enrol_record *record; /* NULL unless this is an enrolled key or an unused token */
    struct permit_login login;
    const char *name;    /* the key's comment, or else its fingerprint */
    const char *refusal; /* why the key cannot log in; NULL if it can */
    struct sshconf_at refused_at;
    /* this entry is the certificate given in the login attempt, not a line of a file */
    bool offered;
    struct map_node node;
    struct permit_survey_key *alike; /* the next key whose fingerprint has the same hash */
};

struct permit_survey_target {
    /* If is.account is NULL, the target is a real service, not a tunnel endpoint. is.owner is "" if
     * the owning key is unknown. If the target is a wildcard pattern, is.name is a placeholder that
     * only wildcard rules match. */
    struct permit_endpoint is;
    struct permit_survey_target *next;
    const char *label; /* "tun/localhost:8001", "db:*" */
    bool held;         /* the tunnel endpoint exists in the running hub */
    struct map_node node;
    struct permit_survey_target *alike; /* the next target whose name has the same hash */
};

struct permit_survey { /* This struct must not be moved. */
    struct permit_hub hub;
    struct permit_survey_key *keys, *last_key;
    struct permit_survey_target *targets, *last_target;
    struct map by_fingerprint, by_name; /* the first key and target with each hash */
    struct buf candidates;
    struct permit_keys *enrolled; /* the files of the account that has enrolled keys, or NULL */
    struct enrol_records records;
    struct sshconf_notes notes;
    bool predicts;
    /* the hub is running, so a target whose `held` is false is currently owned by no key */
    bool hub_runs;
    struct arena arena;
};

/* Fill a survey by calling the following functions in the order of their declarations. The policy
 * is borrowed. */
void permit_survey_init(struct permit_survey *s, const struct permit_policy *policy, bool strict);
/* Add an account's keys to the survey. If the login attempt has a certificate and a line names its
 * CA, the certificate is added too. Takes ownership of `keys`. */
void permit_survey_add_keys(struct permit_survey *s, struct permit_keys *keys, const char *account,
                            const struct permit_attempt *attempt);
/* Add a copy of a tunnel endpoint of the running hub. */
void permit_survey_add_held(struct permit_survey *s, const struct permit_endpoint *e);
void permit_survey_predict(struct permit_survey *s);
void permit_survey_fini(struct permit_survey *s);

/* Return the target with this normalized name, adding it if necessary. A NULL account selects the
 * real service. */
const struct permit_survey_target *
permit_survey_target(struct permit_survey *s, const char *account, const struct address *name);
/* Return the first target whose name has the same hash as this name, or NULL. */
struct permit_survey_target *permit_survey_alike(const struct permit_survey *s,
                                                 const struct address *name);
const struct permit_survey_key *
permit_survey_owner(const struct permit_survey *s,
                    const struct permit_endpoint *e); /* NULL if unknown */
/* Return the first key whose fingerprint has the same hash as this one, or NULL. */
struct permit_survey_key *permit_survey_keys_like(const struct permit_survey *s,
                                                  const char *fingerprint);

/* Like permit_open, but if the key cannot log in, the verdict is a denial that says so. */
void permit_survey_open(const struct permit_survey *s, const struct permit_survey_key *key,
                        const struct address *asked, struct permit_opening *out);
/* Return true if the key can reach this exact target, assuming that no other tunnel endpoint with
 * the same name takes precedence. */
bool permit_survey_reaches(const struct permit_survey *s, const struct permit_survey_key *key,
                           const struct permit_survey_target *addr, struct permit_verdict *out);
/* Iterate over the keys that reach the target. *cursor starts at 0. Returns NULL at the end. */
const struct permit_survey_key *permit_survey_visitor(const struct permit_survey *s,
                                                      const struct permit_survey_target *p,
                                                      size_t *cursor, struct permit_verdict *out);

/* Add notes about problems that appear only when the files are considered together. */
void permit_survey_review(struct permit_survey *s);

#endif
