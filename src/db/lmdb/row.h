/* row - protects each row with a CRC32C over the table name, the key and the value, stored after
 * the value.
 *
 * The checksum detects flipped bits and misplaced rows. It is used in every table except `key`,
 * whose values have their own checksum (db/mvcc/write_buffer.h). */
#ifndef MOAT_DB_LMDB_ROW_H
#define MOAT_DB_LMDB_ROW_H

#include "core/base/slice.h"

#include <stdbool.h>

#define ROW_CRC_LEN 4

/* Write the value and its checksum to `stored`, which must hold value.n + ROW_CRC_LEN bytes. */
void row_seal(const char *table, struct slice key, struct slice value, uint8_t *stored);

/* Verify a stored row and set *value to its value. Returns false if the row is damaged or belongs
 * to another key or table. */
bool row_unseal(const char *table, struct slice key, struct slice stored, struct slice *value);

#endif
