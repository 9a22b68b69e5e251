/* recover_reports - reads, writes and compares the reports (recover.h) of the members of a cluster
 * that has lost its quorum. */
#ifndef MOAT_SERVER_DATADIR_RECOVER_REPORTS_H
#define MOAT_SERVER_DATADIR_RECOVER_REPORTS_H

#include "core/base/err.h"
#include "wire/etcd.h"

#define REPORTS_MAX 64u

/* Convert a recovery report, or a comparison of reports, to one line of JSON, and parse a report.
 * Parsing returns RC_INVALID if the text is not a report. */
void recover_reports_write(const struct pb_recover_report *r, struct buf *out);
void recover_reports_write_comparison(const struct pb_recover_comparison *c, struct buf *out);
MUST_USE enum rc recover_reports_read(struct slice json, struct arena *arena,
                                      struct pb_recover_report *out, struct err *err);

/* Compare the reports and find the newest member: the one with the highest (last term, last index),
 * which would win a leader election. Its log determines the voting members.
 *
 * out->majority is set if the intact voters are a quorum, and no other member has writes that they
 * lack. out->agreed_at is the latest time at which, according to the reports, the cluster still had
 * a quorum. out->lacks describes what each other member is missing, in the order of v. Returns
 * RC_FOREIGN if the reports come from different clusters or histories, and RC_EXISTS if a member
 * has reported twice. */
MUST_USE enum rc recover_reports_compare(const struct pb_recover_report *v, size_t n,
                                         struct arena *arena, struct pb_recover_comparison *out,
                                         struct err *err);

/* Return true if another member or one of the recovery reports proves that the member of report r
 * has lost data. Such a member does not count towards a quorum. */
bool recover_reports_has_lost_data(const struct pb_recover_report *r,
                                   const struct pb_recover_report *all, size_t n);

/* Compare the Raft logs that two recovery reports describe: -1 if a is older than b, 1 if a is
 * newer, and 0 if both logs end with the same entry. */
int recover_reports_order(const struct pb_recover_report *a, const struct pb_recover_report *b);

#endif
