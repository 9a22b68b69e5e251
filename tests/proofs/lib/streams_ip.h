/* streams_ip - the real core/base/ip.c, with models of the C library's functions that it calls. */
#ifndef PROOFS_LIB_STREAMS_IP_H
#define PROOFS_LIB_STREAMS_IP_H

#include "lib/slice.h"
/* The models must come first. */
#include "core/base/ip.c"

/* Like is_string, and also true for a short string in a buffer whose other bytes are undefined. */
static bool is_terminated(const char *s)
{
    bool found = is_string(s);
    for (size_t i = 0; i < IP_TEXT_MAX; i++)
        found |= i < room_at(s) && s[i] == '\0';
    return found;
}
UNWIND(is_terminated, 47);

size_t strcspn(const char *s, const char *stops)
{
    CHECK(is_string(s) && is_string(stops));
    return any_up_to(room_at(s) - 1);
}

int inet_pton(int family, const char *text, void *out)
{
    CHECK(is_terminated(text));
    overwrite(out, family == AF_INET ? 4 : 16);
    return any_bool();
}

const char *inet_ntop(int family, const void *bytes, char *out, socklen_t size)
{
    CHECK(can_read(bytes, family == AF_INET ? 4 : 16));
    print_anything(out, size);
    return out;
}

#endif
