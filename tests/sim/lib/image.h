/* image - the contents of a simulated disk in two versions: what processes see, and what is
 * durable. */
#ifndef MOAT_SIM_LIB_IMAGE_H
#define MOAT_SIM_LIB_IMAGE_H

#include "core/base/buf.h"
#include "core/base/rng.h"

/* A file or directory. It exists until the image is freed, even if it has no name any more. */
struct node {
    struct node *next;
    bool dir;
    struct buf seen;    /* the contents that processes see */
    struct buf durable; /* the contents that survive a power loss */
    uint8_t *dirty;     /* a byte for each block where `seen` may differ from `durable` */
    size_t dirty_n;
    const void *locked_by;
    uint64_t kept_changes; /* during a crash, how many more changes to this node's name survive */
};

struct image {
    struct node *nodes;
    struct entry *entries;
    size_t entry_n;
    struct change *changes; /* name changes that no directory sync has made durable yet */
    size_t change_n;
};

/* Initialize an image that contains only the directories "/" and ".". */
void image_init(struct image *im);
void image_fini(struct image *im);

/* Fill an empty image with the files that processes see in another image. The copy is fully
 * durable. */
void image_copy(struct image *to, const struct image *from);

/* Operations on names. Paths are compared literally, without normalization. */
struct node *image_find(const struct image *im, const char *path); /* NULL if not found */
bool image_parent_exists(const struct image *im, const char *path);
struct node *image_add(struct image *im, const char *path, bool dir);
void image_link(struct image *im, struct node *n, const char *path);
/* A NULL `to` unlinks the file. */
void image_rename(struct image *im, const char *from, const char *to);
void image_sync_dir(struct image *im, const char *dir);
void image_list(const struct image *im, const char *dir, void (*fn)(void *arg, const char *name),
                void *arg);
uint64_t image_bytes(const struct image *im); /* total size of all files that have a name */

/* Create or replace a file. Its name and contents are durable immediately. */
struct node *image_put(struct image *im, const char *path, struct slice content);

/* Operations on file contents. */
void node_resize(struct node *n, size_t bytes);
void node_write(struct node *n, uint64_t at, struct slice s); /* must not extend the file */
/* Like node_write, but durable immediately. */
void node_poke(struct node *n, uint64_t at, struct slice s);
void node_sync(struct node *n);
void node_forget_dirty(struct node *n); /* marks unsynced blocks clean, as a failed sync does */

/* Make some random unsynced blocks durable, as a kernel may do at any time. */
void image_write_back_some(struct image *im, struct rng *rng);

/* Simulate a power loss: keep the durable data and a random part of the rest. */
void image_crash(struct image *im, struct rng *rng);

#endif
