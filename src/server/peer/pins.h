/* pins - stores the first key seen for each member, for --peer-identity=tofu. Private to this
 * folder.
 *
 * A member can have one certificate for connecting and another for serving
 * (--peer-client-cert-file), so there are two files: PATH and PATH-server. Each line is "MEMBER
 * KEY" in hexadecimal. The operator removes a line to allow a new key.
 *
 * A key that matches the copy in memory is accepted immediately. For any other key, a worker reads
 * the files again and durably writes a new line, so the event loop never waits for the disk. */
#ifndef MOAT_SERVER_PEER_PINS_H
#define MOAT_SERVER_PEER_PINS_H

#include "server/peer/identity.h"

struct pins;

/* Compare the key in the peer's certificate with the key pinned for the member that the peer claims
 * to be. Returns the same codes as identity_verify. */
MUST_USE enum rc pins_check(struct peers *p, struct identity_claim *claim, struct err *why);
/* Free the pinned keys, after all worker jobs have finished. Accepts NULL. */
void pins_free(struct pins *pins);

#endif
