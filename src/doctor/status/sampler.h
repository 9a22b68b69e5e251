/* sampler - keeps a view up to date by surveying the cluster.
 *
 * Cheap questions are asked often, so that a lost member is noticed quickly, and costly ones
 * rarely. The sampler's requests do not depend on how many browsers show the page. */
#ifndef MOAT_DOCTOR_STATUS_SAMPLER_H
#define MOAT_DOCTOR_STATUS_SAMPLER_H

#include "doctor/cluster/rules.h"
#include "doctor/cluster/survey.h"
#include "doctor/status/view.h"

#define SAMPLER_STATUS_MS  1000u /* between two samples */
#define SAMPLER_METRICS_MS 5000u
/* Between two checks of all rules. They are also checked after a member is lost or has returned. */
#define SAMPLER_EXAMINE_MS 60000u
#define SAMPLER_INSPECT_MS 500u /* time limit for the inspector's calls in one sample */

struct access_ssh_rights;
struct bucket;
struct sampler;

/* What the arguments point to must outlive the sampler. ssh and bucket may be NULL. The
 * caller begins the first reading of the bucket. */
struct sampler *sampler_new(struct blocking_loop *loop, const struct survey_options *options,
                            const struct cluster_context *context,
                            const struct access_ssh_rights *ssh, struct bucket *bucket);
void sampler_free(struct sampler *s); /* accepts NULL */

/* The view lives as long as the sampler, and is consistent whenever the loop runs a callback. */
const struct view *sampler_view(const struct sampler *s);

/* Wait until the next sample is due, and take it. The loop serves its other connections meanwhile.
 * Returns false if the loop's stop_fd is readable. The first sample fills the whole view except
 * for the rates, which need a second one. */
bool sampler_next(struct sampler *s);

#endif
