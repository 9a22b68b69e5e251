/* image - the content of a simulated disk, twice: as processes see it, and as it is durable. */
#ifndef MOAT_SIM_LIB_IMAGE_H
#define MOAT_SIM_LIB_IMAGE_H

#include "core/base/buf.h"
#include "core/base/rng.h"

/* A file or directory. It lives until the image is freed: names come and go. */
struct node {
    struct node *next;
    bool dir;
    struct buf seen;    /* as the processes see it */
    struct buf durable; /* as the disk has it */
    uint8_t *dirty;     /* a byte for each block where `seen` may differ from `durable` */
    size_t dirty_n;
    const void *locked_by;
    uint64_t kept_changes; /* during a crash: how many more changes of its name survive */
};

struct image {
    struct node *nodes;
    struct entry *entries;
    size_t entry_n;
    struct change *changes; /* changes of names whose directory was not synced since */
    size_t change_n;
};

/* Empty, with the directories "/" and "." in it. */
void image_init(struct image *im);
void image_fini(struct image *im);

/* Fill an empty image with what processes see in another one; all of it is durable. */
void image_copy(struct image *to, const struct image *from);

/* Names. Paths are compared as they are. */
struct node *image_find(const struct image *im, const char *path); /* NULL: not there */
bool image_parent_exists(const struct image *im, const char *path);
struct node *image_add(struct image *im, const char *path, bool dir);
void image_rename(struct image *im, const char *from, const char *to); /* to NULL: unlink */
void image_sync_dir(struct image *im, const char *dir);
void image_list(const struct image *im, const char *dir, void (*fn)(void *arg, const char *name),
                void *arg);
uint64_t image_bytes(const struct image *im); /* total size of all files that have a name */

/* Create or replace a file, durable with its name at once. */
struct node *image_put(struct image *im, const char *path, struct slice content);

/* Contents. */
void node_resize(struct node *n, size_t bytes);
void node_write(struct node *n, uint64_t at, struct slice s); /* within the size */
void node_poke(struct node *n, uint64_t at, struct slice s);  /* as node_write, durable at once */
void node_sync(struct node *n);
void node_forget_dirty(struct node *n); /* as after a failed sync */

/* Write some blocks back, as a kernel does at any time. */
void image_write_back_some(struct image *im, struct rng *rng);

/* Power is lost: keep what is durable and, at random, some of what is not. */
void image_crash(struct image *im, struct rng *rng);

#endif
