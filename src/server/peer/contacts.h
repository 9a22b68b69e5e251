/* contacts - the file in which an outbound member keeps the IDs and peer URLs of the reachable
 * members (docs/internals/formats/peer.md). Private to this folder.
 *
 * Any other member without a current member list waits until the leader connects to it. An outbound
 * member must connect first, also when it has just joined or has lost its database. */
#ifndef MOAT_SERVER_PEER_CONTACTS_H
#define MOAT_SERVER_PEER_CONTACTS_H

struct peers;

/* Make the members in peers_options.first_contacts, or else those in the file, known to p. */
void contacts_load(struct peers *p);
/* Write the file on a worker thread, if the member list has changed it. */
void contacts_update(struct peers *p);

#endif
