/* undo_report - prints the plan and the result of `moat backup restore --to-cluster`. */
#ifndef MOAT_CMD_BACKUP_UNDO_REPORT_H
#define MOAT_CMD_BACKUP_UNDO_REPORT_H

#include "backup/undo/plan.h"

struct undo_report {
    const struct undo_plan *plan;
    struct slice prefix;
    int64_t revision; /* of the backup */
    bool values;      /* show values, and not only their sizes */
};

/* Print a line for each change, and the totals. */
void undo_report_plan(const struct undo_report *r);
/* Print a line for each key that could not be written, and the number of written keys. `planned`
 * has the states that the changes had when undo_report_plan was called. */
void undo_report_result(const struct undo_report *r, const uint8_t *planned);
/* Print the changes, with their current states, as one JSON object. error may be "". */
void undo_report_json(const struct undo_report *r, const char *error);

#endif
