/* account_job - calls a function as another account, in a new run of the program.
 *
 * A forked process would have a copy of root's memory, which may hold the recovery key or the CA's
 * key. A job gets only its arguments; separate.h removes everything else. LMDB trusts its files, so
 * root opens another account's store only in this way. */
#ifndef MOAT_SETUP_COMMAND_ACCOUNT_JOB_H
#define MOAT_SETUP_COMMAND_ACCOUNT_JOB_H

#include "setup/command/account.h"

#define ACCOUNT_JOB_PROGRAM "moat-job" /* the name under which the program runs a job */

struct account_job {
    const char *name;
    size_t args_n;
    /* The working directory is "/". Other accounts can see the arguments in the process list. */
    void (*run)(const char *const *args, struct buf *out);
};

/* Run the job with job->args_n arguments, and append its output to out. Returns false if the job
 * fails or has no output. */
MUST_USE bool account_job_call(const struct account *a, const struct account_job *job,
                               const char *const *args, struct buf *out);

/* The main function of ACCOUNT_JOB_PROGRAM. `jobs` ends with NULL. */
int account_job_main(const struct account_job *const *jobs, int argc, char **argv);

#endif
