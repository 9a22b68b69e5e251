/* fuzz: access/probe */
/* A URL that `moat probe` accepts names one host. A server's version may be any bytes. */
#include "access/probe/inner.h"
#include "access/probe/target.h"
#include "core/base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(arena_fini) struct arena arena = {0};
    const char *url = arena_string(&arena, slice_of(data, size));
    struct err err = {0};
    (void)probe_quota_checks_all(slice_of(data, size));
    if (probe_target_check(url, &err) != RC_OK) {
        must(err.text[0]);
        return 0;
    }
    const char *at = probe_target_is_ssh(url) ? strrchr(url, '@') : NULL;
    must(!strpbrk(at ? at : url, ",*"));
    return 0;
}
