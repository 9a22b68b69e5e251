#include "wire/backup_report.h"

#include "core/base/crc32c.h"

#include <inttypes.h>
#include <stdio.h>

const char *backup_report_check(const struct pb_backup_report *r)
{
    if (!r || r->target.n == 0)
        return "the report names no target";
    const struct slice texts[] = {r->target, r->host, r->drill_error, r->error};
    const int64_t numbers[] = {r->sent_ms,       r->started_ms,   r->every_ms,
                               r->base_every_ms, r->confirmed_ms, r->base_ms,
                               r->drill_ms,      r->received_ms,  r->untested_ms};
    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        if (texts[i].n > BACKUP_REPORT_TEXT_MAX)
            return "a text in the report is longer than 1024 bytes";
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
        if (numbers[i] < 0 || numbers[i] > BACKUP_REPORT_NUMBER_MAX)
            return "a time in the report is negative or too large";
    if (r->oldest_revision < 0 || r->newest_revision < 0)
        return "a revision in the report is negative";
    return r->gaps_n > BACKUP_REPORT_GAPS_MAX ? "the report lists more than 8 gaps" : NULL;
}

bool backup_report_same(const struct pb_backup_report *a, const struct pb_backup_report *b)
{
    return slice_eq(a->target, b->target) &&
           (a->writer_id == b->writer_id || (a->marker_id != 0 && a->marker_id == b->marker_id));
}

const char *backup_report_id(const struct pb_backup_report *r, char out[BACKUP_REPORT_ID_MAX])
{
    const uint64_t id = r->marker_id ? r->marker_id : r->writer_id;
    snprintf(out, BACKUP_REPORT_ID_MAX, "%08" PRIx32,
             crc32c((uint32_t)(id ^ (id >> 32)), r->target));
    return out;
}

int64_t backup_report_silence_ms(const struct pb_backup_report *r, int64_t now_ms)
{
    const int64_t now = now_ms > BACKUP_REPORT_NUMBER_MAX ? BACKUP_REPORT_NUMBER_MAX : now_ms;
    return now > r->received_ms ? now - r->received_ms : 0;
}

int64_t backup_report_since_ms(const struct pb_backup_report *r, int64_t then_ms, int64_t now_ms)
{
    if (then_ms == 0)
        return -1;
    return (r->sent_ms > then_ms ? r->sent_ms - then_ms : 0) + backup_report_silence_ms(r, now_ms);
}

bool backup_report_writer_is_down(const struct pb_backup_report *r, int64_t now_ms)
{
    return r->every_ms > 0 &&
           (r->stopped || backup_report_silence_ms(r, now_ms) > BACKUP_REPORT_SILENCE_MS);
}

bool backup_report_is_stale(const struct pb_backup_report *r, int64_t now_ms)
{
    const int64_t age_ms =
        backup_report_since_ms(r, r->confirmed_ms ? r->confirmed_ms : r->started_ms, now_ms);
    const int64_t limit_ms = r->every_ms ? r->every_ms + BACKUP_REPORT_GRACE_MS
                                         : r->base_every_ms + BACKUP_REPORT_BASE_GRACE_MS;
    return age_ms < 0 || age_ms > limit_ms;
}
