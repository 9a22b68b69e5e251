#include "switch/entries/release.h"

#include "core/text/gotext.h"
#include "switch/entries/v2.h"

struct release release_parse(struct slice version)
{
    AUTO(arena_fini) struct arena arena = {0};
    int minor = entries_minor_version(version);
    uint64_t patch;
    (void)slice_take_until(&version, '.');
    (void)slice_take_until(&version, '.');
    const char *text = arena_string(&arena, slice_before(version, '-'));
    if (minor < 0 || go_uint_parse(text, 10, &patch, &(struct err){0}) != RC_OK)
        return (struct release){0};
    return (struct release){(unsigned)minor, patch};
}

bool release_checks_logins(struct release r)
{
    return r.minor >= 7 || (r.minor == 6 && r.patch >= 9) || (r.minor == 5 && r.patch >= 28) ||
           (r.minor == 4 && r.patch >= 42);
}

bool release_accepts_outdated_revoke(struct release r)
{
    return r.minor >= 6 || (r.minor == 5 && r.patch >= 10) || (r.minor == 4 && r.patch >= 27);
}
