/* verify - is the directory as its record says, and the record as it was written? */
#ifndef MOAT_PKI_CA_VERIFY_H
#define MOAT_PKI_CA_VERIFY_H

#include "pki/ca/ca.h"

/* Look at everything, and change nothing; a is open. faults gets a sentence for each thing that is
 * wrong, with its file and what to do; their kinds are 0. */
void ca_verify(const struct ca_dir *a, struct pki_list *faults);

/* Did the record have this hash at its end, once? Then it still has all that it had at that time.
 */
bool ca_had_hash(const struct ca_dir *a, const char *hash);

#endif
