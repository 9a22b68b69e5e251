/* install - the state that came from the leader, on its way to the place of this member's own. */
#ifndef MOAT_SERVER_DATADIR_INSTALL_H
#define MOAT_SERVER_DATADIR_INSTALL_H

#include "server/datadir/datadir.h"

/* The file has the leader's name on it. Write this member's there, and that the log may be behind
 * it. index gets its last entry; it may be NULL. */
MUST_USE enum rc received_adopt(const char *path, struct disk *disk, uint64_t cluster,
                                uint64_t member, uint64_t *index, struct err *err);
/* Put it in the place of the database, which nobody has open: the new one is there whole, or the
 * old one. */
MUST_USE enum rc received_install(const char *path, struct disk *disk, const struct datadir *dir,
                                  struct err *err);

#endif
