/* disk - a simulated disk in memory, which tracks what would survive a power loss.
 *
 * Each file has two versions: the one that processes see, and the durable one. A write changes the
 * first, and a sync copies it to the second. In a crash, each 4 KiB block that differs is randomly
 * lost, kept, or torn at 512-byte sectors. Changes of size, and changes of names in an unsynced
 * directory, are also lost or kept at random; once one change to a file is lost, so are the later
 * ones. Occasionally a block is written back early, as a kernel would do.
 *
 * Every call that changes something counts as one "effect". A crash, an error or a full disk can be
 * scheduled for any effect. The same seed reproduces the same run. */
#ifndef MOAT_SIM_LIB_DISK_H
#define MOAT_SIM_LIB_DISK_H

#include "core/base/rng.h"
#include "core/env/disk.h"

struct sim_disk;

/* Create a disk that contains only the directories "/" and ".". rng is borrowed. */
struct sim_disk *sim_disk_new(struct rng *rng);
/* Create a copy of the disk with the files that processes currently see. Both disks share the
 * rng. */
struct sim_disk *sim_disk_copy(const struct sim_disk *d);
void sim_disk_free(struct sim_disk *d); /* close all open files first */

struct disk *sim_disk_env(struct sim_disk *d);

uint64_t sim_disk_effects(const struct sim_disk *d); /* number of effects so far */

/* Lose power once the total number of effects reaches `effects`. After that, every call returns
 * RC_IO and changes nothing. UINT64_MAX means never. */
void sim_disk_die_at(struct sim_disk *d, uint64_t effects);
bool sim_disk_dead(const struct sim_disk *d);

/* Make the nth effect fail with rc, counting from 1. A failed sync discards the data that it should
 * have made durable, so a later successful sync does not save that data. */
void sim_disk_fail_at(struct sim_disk *d, uint64_t nth, enum rc rc);

/* Limit the total size of all files; UINT64_MAX means no limit. Growing beyond the limit returns
 * RC_NO_SPACE. */
void sim_disk_set_capacity(struct sim_disk *d, uint64_t bytes);
uint64_t sim_disk_used(const struct sim_disk *d);

/* Make this many syncs per million report success without doing anything. */
void sim_disk_lie(struct sim_disk *d, uint64_t per_million);

/* Simulate a power loss and a reboot. Processes then see the durable data, plus a random part of
 * the unsynced data. Open files stay open, but every call on them returns RC_IO. Locks are
 * released. */
void sim_disk_crash(struct sim_disk *d, struct rng *rng);

/* Simulate the end of the process without a power loss: like sim_disk_crash, but no data is
 * lost. */
void sim_disk_restart(struct sim_disk *d);

/* Let a test read (peek) or corrupt (poke) a file as processes see it. peek returns a NULL slice if
 * the file does not exist. A poke is durable immediately. */
struct slice sim_disk_peek(struct sim_disk *d, const char *path);
bool sim_disk_poke(struct sim_disk *d, const char *path, uint64_t at, struct slice bytes);

/* Create or replace a file with this content, durably. Its directory must exist. */
void sim_disk_put(struct sim_disk *d, const char *path, struct slice content);

#endif
