/* admin_roles - the reserved roles that allow one administrative task without the role root.
 *
 * They are ordinary roles without key permissions, so they survive a move to etcd, where they have
 * no effect. The `may:` entries of an access file compile to them. */
#ifndef MOAT_WIRE_ADMIN_ROLES_H
#define MOAT_WIRE_ADMIN_ROLES_H

/* Download a snapshot. A snapshot contains every key and all password hashes. */
#define ADMIN_ROLE_SNAPSHOT "moat:snapshot"
/* Compact the history of all keys. */
#define ADMIN_ROLE_COMPACT "moat:compact"
/* See load, usage by user and the findings of `moat doctor`, but no key without read permission. */
#define ADMIN_ROLE_INSPECT "moat:inspect"

#endif
