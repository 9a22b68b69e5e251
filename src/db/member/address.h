/* address - converts a member's peer URLs to and from its Raft address: one string with the URLs
 * sorted and comma-separated. */
#ifndef MOAT_DB_MEMBER_ADDRESS_H
#define MOAT_DB_MEMBER_ADDRESS_H

#include "core/base/arena.h"
#include "core/base/slice.h"

/* Join the URLs. The caller frees the string. */
char *address_join(const struct slice *urls, size_t n);
/* Split an address into its URLs, which borrow from it. */
struct slice *address_split(const char *address, struct arena *arena, size_t *n);

#endif
