/* fuzz: net/dns */
/* Any bytes as a name server's answer: read, put in order, released; what is left can stand in a
 * URL. As SSHFP records they match only a fingerprint that is in them. */
#include "net/dns/srv.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "net/dns/sshfp.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct dns_answer *answer = mem_zalloc(sizeof(*answer));
    struct srv *all;
    size_t n;
    struct rng rng;
    rng_seed(&rng, size);
    answer->n = size < DNS_ANSWER_MAX ? size : DNS_ANSWER_MAX;
    if (answer->n)
        memcpy(answer->bytes, data, answer->n);
    else
        answer->why = DNS_NO_SUCH_HOST;
    const char *why = srv_read(answer, &all, &n);
    must(why || n > 0);
    if (!why)
        srv_order(all, n, &rng);
    for (size_t i = 0; !why && i < n; i++) {
        size_t length = strlen(all[i].host);
        must(length > 1 && all[i].host[length - 1] == '.' && !strpbrk(all[i].host, ":/@%[] "));
    }
    const struct sshfp_key key = {.algorithm = SSHFP_ED25519};
    if (sshfp_compare(answer, &key) == SSHFP_MATCH)
        must(memmem(answer->bytes, answer->n, key.sha1, sizeof(key.sha1)));
    free(all);
    free(answer);
    return 0;
}
