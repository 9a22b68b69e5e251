/* options - derives the input of a survey and of its rules from a command's connection settings.
 * The results point into the arguments. */
#ifndef MOAT_DOCTOR_CLUSTER_OPTIONS_H
#define MOAT_DOCTOR_CLUSTER_OPTIONS_H

#include "doctor/cluster/rules.h"
#include "setup/connect/origins.h"

struct cluster_context cluster_context_of(struct connect_choice *c);

/* Add what follows from having offered this machine's server, which may be NULL, as the
 * fallback. */
void survey_add_local_server(const struct connect_choice *c, const struct machine_server *server,
                             struct survey_options *options, struct cluster_context *context);

/* Return the member that one of this machine's servers is, or NULL. */
const struct survey_member *cluster_member_of(const struct survey_result *r,
                                              const struct machine *machine,
                                              const struct machine_server *server);

#endif
