/* layout - the constants of LMDB's page format (docs/internals/formats/store.md). Private to this
 * folder. */
#ifndef MOAT_DB_LMDB_LAYOUT_H
#define MOAT_DB_LMDB_LAYOUT_H

#define PAGE_HEAD 16 /* bytes: number, pad, flags, lower and upper (or the length of a run) */
#define NODE_HEAD 8  /* bytes: value size (or child page number), flags, key size */
#define DEPTH_MAX 32 /* LMDB's cursor stack */

enum page_flag { PAGE_BRANCH = 1, PAGE_LEAF = 2, PAGE_RUN = 4, PAGE_META = 8 };
enum node_flag {
    /* The data is on pages of its own, and the node has the first one's number. */
    NODE_BIG = 1
};

#endif
