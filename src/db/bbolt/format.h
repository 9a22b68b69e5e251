/* format - the file format of bbolt, etcd's database (go.etcd.io/bbolt, page.go and meta.go; format
 * version 2). docs/internals/formats/snapshot.md describes it in detail.
 *
 * The file consists of fixed-size pages. A node is one page plus its overflow pages. Pages 0 and 1
 * are meta pages, and the one with the higher transaction number is current. All integers are
 * little-endian. */
#ifndef MOAT_DB_BBOLT_FORMAT_H
#define MOAT_DB_BBOLT_FORMAT_H

#include <stdint.h>

#define BBOLT_MAGIC      0xed0cdaedu
#define BBOLT_VERSION    2u
#define BBOLT_PAGE_BYTES 4096u /* page size of the files that moat writes */
#define BBOLT_PAGE_MIN   1024u
#define BBOLT_PAGE_MAX   65536u
#define BBOLT_DEPTH_MAX  32u    /* maximum tree depth; enough for 2^63 keys */
#define BBOLT_KEY_MAX    32768u /* bbolt's MaxKeySize */
#define BBOLT_VALUE_MAX  0x7ffffffdu
/* Size of a page header: page ID u64, flags u16, element count u16, overflow page count u32. */
#define BBOLT_PAGE_HEADER 16u
#define BBOLT_META_BYTES  64u
/* Size of a leaf element's header: flags, key offset, key length and value length, each a u32. */
#define BBOLT_LEAF_HEAD 16u
/* Size of a branch element's header: key offset u32, key length u32, child page number u64. */
#define BBOLT_BRANCH_HEAD 16u
/* Size of a bucket's header in its parent: root page u64, sequence u64. */
#define BBOLT_BUCKET_BYTES 16u
#define BBOLT_ELEMENTS_MAX UINT16_MAX

enum bbolt_page_flag {
    BBOLT_BRANCH = 0x01,
    BBOLT_LEAF = 0x02,
    BBOLT_META = 0x04,
    BBOLT_FREELIST = 0x10
};

#define BBOLT_LEAF_IS_BUCKET 0x01u /* flag of a leaf element that holds a bucket */

#endif
