/* hub_members - lets the clients from `moat invite --ssh` reach the current members through their
 * hub, and no former member.
 *
 * The attendant updates the hub's records if it may write them. moat-ca.service may not. It writes
 * a file instead, for which moat-renew.path runs root's `moat join --renew`. */
#ifndef MOAT_SETUP_ATTENDANT_HUB_MEMBERS_H
#define MOAT_SETUP_ATTENDANT_HUB_MEMBERS_H

#include "core/base/buf.h"

/* As root, update the default hub for the cluster of the default client directory. A failure is
 * printed on standard error. */
void hub_members_renew(void);

/* The steps of hub_members_renew. Only hub_members_ask uses the network, and it needs no
 * privileges. `urls` has one of the members' client URLs on each line. */
bool hub_members_has_clients(void);
const char *hub_members_dir(void); /* the only directory that hub_members_store changes */
void hub_members_ask(struct buf *urls);
void hub_members_store(struct slice urls);

#endif
