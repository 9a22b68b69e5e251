/* rights_reader - fills a view's graph of who can reach what, from the cluster's users and roles.
 *
 * Requests about users pass through the Raft log. So the reader polls only the auth revision, and
 * reads the users when that has changed. */
#ifndef MOAT_DOCTOR_STATUS_RIGHTS_READER_H
#define MOAT_DOCTOR_STATUS_RIGHTS_READER_H

#include "access/cluster/read.h"
#include "access/graph/graph.h"
#include "doctor/cluster/survey.h"
#include "doctor/status/view.h"

#define RIGHTS_POLL_MS 10000u
#define RIGHTS_READ_MS 60000u /* for etcd 3.4, which reports no auth revision */
#define RIGHTS_CALL_MS 2000u  /* timeout of a request, unless the survey has its own */

/* Initialize the first three fields, which are borrowed, and leave the rest zero. */
struct rights_reader {
    struct blocking_loop *loop;
    const struct survey_options *options;
    const struct access_ssh_rights *ssh; /* from --access, or NULL */
    struct calls calls;
    char *url; /* of calls.client */
    uint64_t due_ns;
    struct access_cluster surveyed; /* only the trusted proxies, from the last thorough run */
    uint64_t auth_revision;
    struct access_graph graph;
};

/* Ask a server that has answered in this run, if a request is due. The view's graph is valid until
 * the next update. */
void rights_reader_update(struct rights_reader *r, const struct survey_result *result,
                          struct view_rights *v);
void rights_reader_fini(struct rights_reader *r);

#endif
