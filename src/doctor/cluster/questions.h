/* questions - what the survey asks, and in which order. Each function asks whatever has become
 * possible, and is called again after every event. */
#ifndef MOAT_DOCTOR_CLUSTER_QUESTIONS_H
#define MOAT_DOCTOR_CLUSTER_QUESTIONS_H

#include "doctor/cluster/target.h"

/* Hashing a larger database would exceed the time limit and slow the member down. */
#define QUESTIONS_HASH_BYTES_MAX (256 << 20)
/* With a timeout of at least this length, a database of any size is hashed. */
#define QUESTIONS_HASH_ANY_MS   300000u
#define QUESTIONS_HASH_ANY_FLAG "--command-timeout=5m"

/* Ask a server about itself. */
void questions_ask_server(struct target *t, enum survey_depth depth);
/* Return true if the server has completed a linearizable read. */
bool questions_has_read(const struct target *t);

/* Ask for what is compared between members, once all have had time for the first questions.
 * revision is 0 if no hash is wanted. */
void questions_ask_comparison(struct target *t, int64_t revision);

/* Ask one server that has caught up about the whole cluster. cert_user is the common name of the
 * client certificate, or "". */
void questions_ask_cluster(struct target *t, const char *cert_user);
/* Copy the answers of questions_ask_cluster to out. */
void questions_take_cluster(const struct target *t, struct survey_result *out);

/* Return what this server's answers reveal about whether authentication is on. */
enum survey_fact questions_auth(const struct target *t);

/* Return why a server has not listed the reports of backup writers in this run. */
bool questions_backups_are_denied(const struct target *t);
bool questions_backups_are_unsupported(const struct target *t);

#endif
