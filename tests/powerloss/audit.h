/* audit - the server's audit log after a loss of power. The server has one in the layout with the
 * separate WAL directory. */
#ifndef TEST_POWERLOSS_AUDIT_H
#define TEST_POWERLOSS_AUDIT_H

#include "grpc.h"

/* The log is in a directory that nothing else syncs afterwards. */
#define AUDIT_PATH "%s/root/data/audit.log"

/* Make a new server audit everybody. Returns false if it does not. */
bool audit_everybody(struct grpc *g);

/* Check the log of a server that has stopped cleanly at this revision: its chain is intact, it has
 * no gap, and it has each revision once. Returns NULL, or what is wrong. */
const char *audit_check(const char *dir, int64_t revision);

#endif
