#include "setup/node/jobs.h"

const struct account_job *const node_jobs[] = {&job_examine_data, &job_summarize_data,
                                               &job_report_store, &job_read_ssh_files,
                                               &job_try_route,    NULL};
