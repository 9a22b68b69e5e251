/* jobs - the work that root's setup commands leave to another account (account_job.h). */
#ifndef MOAT_SETUP_NODE_JOBS_H
#define MOAT_SETUP_NODE_JOBS_H

#include "setup/command/account_job.h"

extern const struct account_job job_examine_data;   /* data.c */
extern const struct account_job job_summarize_data; /* data.c */
extern const struct account_job job_report_store;   /* move.c */
extern const struct account_job job_read_ssh_files; /* ca_ssh.c */
extern const struct account_job job_try_route;      /* join_user.c */

extern const struct account_job *const node_jobs[]; /* all of them, and NULL */

#endif
