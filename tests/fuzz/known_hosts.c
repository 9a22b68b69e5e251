/* fuzz: ssh/client */
/* Any bytes as known_hosts, where each line has a key or says why not; and as a pinned key. */
#include "ssh/config/known_hosts.h"
#include "core/base/must.h"
#include "ssh/client/pin.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(known_hosts_fini) struct known_hosts k = {0};
    AUTO(buf_fini) struct buf text = {0};
    struct pin pin;
    known_hosts_collect(&k, "db", "file", slice_of(data, size));
    for (size_t i = 0; i < k.n; i++) {
        const struct known_host *h = &k.at[i];
        must((h->kind >= KNOWN_HOST_UNUSABLE) == (h->flaw != NULL));
        must(h->flaw || known_hosts_find(&k, h->kind, &h->key));
    }
    buf_append(&text, data, size);
    buf_append_u8(&text, 0);
    if (pin_parse((const char *)text.p, &pin, NULL) == RC_OK)
        must(strlen(pin.fingerprint) == SSH_FINGERPRINT_MAX - 1);
    return 0;
}
