/* fuzz: backup/format */
/* Any bytes as the records of a log with the revisions 1 to 3. A revision that the reader accepts
 * has as many events as it says. */
#include "backup/format/log.h"
#include "core/base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_revisions(struct slice records, const uint8_t *key)
{
    static const struct backup_header header = {.name = {BACKUP_LOG, .first = 1, .last = 3}};
    struct backup_log_reader reader;
    struct backup_revision revision;
    struct backup_event event;
    backup_log_reader_init(&reader, &header, records, key);
    for (int64_t expected = 1; backup_log_next(&reader, &revision, NULL) == RC_OK; expected++) {
        size_t events = 0;
        while (backup_revision_next_event(&revision, &event))
            events++;
        must(revision.at.revision == expected && expected <= header.name.last);
        must(events > 0 && events == revision.events_n && revision.records.n == 0);
    }
    backup_log_reader_fini(&reader);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t key[BACKUP_DIGEST_LEN] = {1};
    struct slice records = slice_of(data, size);
    int64_t id = 0;
    int64_t ttl_s = 0;
    read_revisions(records, NULL);
    read_revisions(records, key);
    while (backup_log_next_lease(&records, &id, &ttl_s))
        must(records.n < size);
    return 0;
}
