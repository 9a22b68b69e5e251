/* fuzz: setup/profile */
/* Any bytes as a client directory's client.yaml. */
#include "core/base/must.h"
#include "setup/profile/profile.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(arena_fini) struct arena arena = {0};
    struct profile_settings s;
    struct err err = {0};
    if (profile_parse(slice_of(data, size), &arena, &s, &err) != RC_OK) {
        must(err.text[0]);
        return 0;
    }
    must(*s.user && s.endpoints_n > 0 && s.endpoints_n <= PROFILE_ENDPOINTS_MAX);
    for (size_t i = 0; i < s.endpoints_n; i++)
        must(profile_endpoint_valid(s.endpoints[i]));
    return 0;
}
