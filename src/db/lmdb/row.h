/* row - protects each row with a checksum: a CRC32C over the table's name, the key and the value,
 * stored behind the value.
 *
 * It detects a flipped bit, and also a row in another's place. Every table has it except `key`,
 * whose values have a checksum of their own (db/mvcc/write_buffer.h). */
#ifndef MOAT_DB_LMDB_ROW_H
#define MOAT_DB_LMDB_ROW_H

#include "core/base/slice.h"

#include <stdbool.h>

#define ROW_CRC_LEN 4

/* Write the value and its checksum: value.n + ROW_CRC_LEN bytes. */
void row_seal(const char *table, struct slice key, struct slice value, uint8_t *stored);

/* The value that was sealed as this row. False: it is damaged, or another row's. */
bool row_unseal(const char *table, struct slice key, struct slice stored, struct slice *value);

#endif
