/* stored_row - the rows of table `key`, and their verification (docs/internals/formats/store.md).
 *
 * A row maps a revision to an encoded KeyValue and a checksum. The checksum of a row written at
 * feature level 5 or higher also covers the revision. Older and imported rows have a plain CRC. */
#ifndef MOAT_DB_MVCC_STORED_ROW_H
#define MOAT_DB_MVCC_STORED_ROW_H

#include "db/mvcc/index.h"
#include "db/mvcc/storage.h"
#include "wire/etcd.h"

/* Length of a revision key in etcd's format: big-endian main, '_', big-endian sub. */
#define REVISION_KEY_LEN       17
#define REVISION_TOMBSTONE_LEN 18 /* a tombstone's revision key has an additional 't' */
#define STORED_CRC_LEN         4  /* length of the little-endian checksum after each KeyValue */

void revision_key_store(uint8_t out[REVISION_TOMBSTONE_LEN], struct revision rev, bool tombstone);
MUST_USE enum rc revision_key_parse(struct slice key, struct revision *rev, bool *tombstone);
/* Return a hash of the revision. A checksum that covers the revision is the KeyValue's CRC32C XORed
 * with this hash. */
uint32_t revision_hash(struct revision rev, bool tombstone);

/* Verify a row, and set *encoded to its KeyValue. Returns RC_CORRUPT, which the caller reports. */
MUST_USE enum rc stored_row(struct slice key, struct slice stored, struct slice *encoded);
/* Like stored_row, for the put at rev. Damage is reported to s. */
MUST_USE enum rc stored_put(struct storage *s, struct revision rev, struct slice stored,
                            struct slice *encoded);
/* Report to s that the row of rev is `what`, such as "missing". Returns RC_CORRUPT. */
enum rc stored_row_report(struct storage *s, struct revision rev, const char *what);

/* Verifies the rows of a scan, and their sequence. Above the compaction revision, moat writes
 * consecutive revisions. An imported snapshot may have been edited, so a gap counts as damage only
 * before a row that moat has certainly written. */
struct row_scan {
    struct storage *storage;
    struct revision next; /* the lowest revision that the next row may have */
    int64_t compacted;
    int64_t imported_max; /* no row above this revision was imported */
};

struct scanned_row {
    struct revision rev;
    bool tombstone;
    bool plain;     /* the checksum does not cover the revision */
    bool after_gap; /* revisions above the compaction are missing before this row */
    struct slice encoded;
    struct pb_key_value pair;
};

/* Verify and decode the next row. RC_CORRUPT means that damage was found and reported. */
MUST_USE enum rc row_scan_next(struct row_scan *s, struct slice key, struct slice stored,
                               struct scanned_row *row);
/* Verify that the scan has reached `revision`, the database's revision when the scan began. */
MUST_USE enum rc row_scan_end(const struct row_scan *s, int64_t revision);

#endif
