/* tracking - lets `moat access apply` withdraw what an earlier run has given, and leave the rest.
 *
 * The record is a role that nobody holds, with one permission for each thing that a run has given.
 * An entry is added before the thing is given, and removed after it is withdrawn, so an interrupted
 * run loses nothing. The role's name has the cluster's ID, so a restored cluster has no record. */
#ifndef MOAT_ACCESS_CLUSTER_TRACKING_H
#define MOAT_ACCESS_CLUSTER_TRACKING_H

#include "access/cluster/proposal.h"

/* Set p->record, and set the options that follow from it. Does nothing without
 * p->track. */
MUST_USE enum rc access_tracking_read(struct access_proposal *p,
                                      struct access_target_options *options, struct err *err);

/* Put the steps that extend the record before p->steps. Call this after the password files have
 * been checked. */
void access_tracking_plan(struct access_proposal *p);

/* End the withdrawn passwords, shorten the record, and delete the ticket. */
MUST_USE enum rc access_tracking_finish(struct access_proposal *p, struct err *err);

/* A ticket is a temporary role that the caller has created before this run. Every other run deletes
 * that role, so its absence shows that this run's file may be outdated.
 *
 * Hide p->ticket from the plan, or add a refusal if the role is gone. */
void access_ticket_take(struct access_proposal *p);
/* Returns RC_LOCKED if p->ticket is set and the role is gone. */
MUST_USE enum rc access_ticket_check(struct access_proposal *p, struct err *err);

#endif
