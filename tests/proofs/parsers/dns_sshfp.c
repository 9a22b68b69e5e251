/* SSHFP records in a DNS answer, for all inputs. libresolv is assumed to be correct. */
#include "lib/rd.h"
#include "lib/streams_resolv.h"

#define LOOP_sshfp_compare_1                                                                       \
    INDUCTION(i >= 0, HAVOC(i), HAVOC_RECORD(rr), HAVOC_ARRAY(by), HAVOC(otherwise))

#include "net/dns/sshfp.c"

void prove_compare(void)
{
    PLANTED("net/dns/sshfp.c", "hash >= HASHES", "hash > HASHES");
    struct sshfp_key key;
    enum sshfp_finding finding = sshfp_compare(any_answer(), &key);
    REACH(finding == SSHFP_MATCH);
}
