/* small_wal - sizes with which segments grow, are skipped, trimmed and reused within seconds. */
#ifndef TEST_POWERLOSS_SMALL_WAL_H
#define TEST_POWERLOSS_SMALL_WAL_H

#define WAL_SEGMENT_BYTES (2u << 20) /* with server.c's request size, the smallest has 1 MiB */

#include "db/member/member.h"
#include "db/wal/wal.h"

#undef MEMBER_LOG_BYTES
#define MEMBER_LOG_BYTES (4u << 20)
#undef WAL_START_BYTES
#define WAL_START_BYTES (2u << 20)

#endif
