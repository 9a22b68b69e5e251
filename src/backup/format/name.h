/* name - the names of a backup's objects (docs/internals/formats/backup.md).
 *
 * Anybody who can write to the bucket can choose a name, so a name proves nothing until the
 * object's signature has been verified. All times are milliseconds since 1970. */
#ifndef MOAT_BACKUP_FORMAT_NAME_H
#define MOAT_BACKUP_FORMAT_NAME_H

#include "core/base/cc.h"
#include "core/base/slice.h"

#define BACKUP_NAME_MAX     128 /* buffer size for an object's name */
#define BACKUP_TIMELINE_MAX 22  /* buffer size for an ID such as 20261227T071500Z-3fa9 */
#define BACKUP_TIME_MAX     32  /* buffer size for backup_time_text */
#define BACKUP_MARKER_NAME  "moat-backup"

enum backup_kind {
    BACKUP_MANIFEST, /* TIMELINE/base/LAST-TIME-RUN.manifest */
    BACKUP_PART,     /* TIMELINE/base/LAST-TIME-RUN.PART */
    BACKUP_LOG,      /* TIMELINE/log/FIRST-LAST-TIME-RUN */
    BACKUP_MARK,     /* TIMELINE/mark/LAST-TIME-RUN */
    BACKUP_META,     /* TIMELINE/meta/LAST-TIME-RUN */
    BACKUP_DRILL,    /* drill/TIME */
    BACKUP_MARKER,   /* moat-backup */
};
#define BACKUP_TIMELINE_KINDS (BACKUP_META + 1) /* the number of kinds that a timeline holds */

/* Fields that the kind does not have are zero. */
struct backup_name {
    enum backup_kind kind;
    char timeline[BACKUP_TIMELINE_MAX];
    int64_t first; /* a log's first revision */
    int64_t last;  /* a log's last revision, or the revision of a base, mark or meta object */
    /* The time by which `last` had arrived at the writer. For a base, this is also when the
     * snapshot began. For a drill, it is when the drill ended. */
    int64_t time_ms;
    uint32_t run;  /* random ID of one start of a writer */
    uint32_t part; /* a part's number, from 0 */
};

/* Write the name, and return out. */
const char *backup_name_text(const struct backup_name *n, char out[BACKUP_NAME_MAX]);
/* Return false unless text is exactly what backup_name_text writes for a valid name. */
MUST_USE bool backup_name_parse(struct slice text, struct backup_name *out);
/* Return the name of a part of the base that has this manifest. */
struct backup_name backup_name_of_part(const struct backup_name *manifest, uint32_t part);

/* Make the ID of a timeline that begins now. */
void backup_timeline_id(int64_t now_ms, uint16_t random, char out[BACKUP_TIMELINE_MAX]);
bool backup_timeline_id_valid(struct slice text);
/* Return the time at which a timeline began, to the second, or 0 if its ID is not a time. */
int64_t backup_timeline_began_ms(const char *id);

/* Write a time for a message, as 2026-12-27T07:15:00Z, which --time accepts. Returns out. */
const char *backup_time_text(int64_t time_ms, char out[BACKUP_TIME_MAX]);
/* The same with milliseconds. */
const char *backup_time_text_ms(int64_t time_ms, char out[BACKUP_TIME_MAX]);

#endif
