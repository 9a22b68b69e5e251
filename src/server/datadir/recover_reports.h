/* recover_reports - what the machines of a cluster without a majority have reported (recover.h),
 * compared.
 */
#ifndef MOAT_SERVER_DATADIR_RECOVER_REPORTS_H
#define MOAT_SERVER_DATADIR_RECOVER_REPORTS_H

#include "core/base/err.h"
#include "wire/etcd.h"

#define REPORTS_MAX 64u

/* In one line of JSON, and back. RC_INVALID: it is no report. */
void report_write(const struct pb_recover_report *r, struct buf *out);
void comparison_write(const struct pb_recover_comparison *c, struct buf *out);
MUST_USE enum rc report_read(struct slice json, struct arena *arena, struct pb_recover_report *out,
                             struct err *err);

/* The newest has the highest (last term, last index): it would win an election. By its log it is
 * decided who votes. agreed_at is the latest time at which a majority was there still, as far as
 * they know. lacks has what each of the others lacks, in the order of v. RC_FOREIGN: they are of
 * several clusters or histories; RC_EXISTS: a member has reported twice. */
MUST_USE enum rc reports_compare(const struct pb_recover_report *v, size_t n, struct arena *arena,
                                 struct pb_recover_comparison *out, struct err *err);

/* Has another member proved that this one lost data, or does one of the reports prove it? Then the
 * member does not count towards a majority. */
bool report_has_lost_data(const struct pb_recover_report *r, const struct pb_recover_report *all,
                          size_t n);

/* -1: a is older than b; 1: it is newer; 0: they end with the same entry. */
int report_order(const struct pb_recover_report *a, const struct pb_recover_report *b);

#endif
