/* streams_address - the invariant of struct address, and stubs for core/text/address.h.
 *
 * parsers/address.c proves that the real functions do what the stubs assume. */
#ifndef PROOFS_LIB_STREAMS_ADDRESS_H
#define PROOFS_LIB_STREAMS_ADDRESS_H

#include "lib/slice.h"
/* The models must come first. */
#include "core/text/address.h"

static bool is_address(const struct address *a)
{
    return a->name[ADDRESS_NAME_MAX - 1] == '\0';
}

static bool maybe_set_address(struct address *out)
{
    if (any_bool())
        return false;
    HAVOC(*out);
    ASSUME(is_address(out));
    return true;
}

bool stub_address_set(struct slice name, uint32_t port, bool is_path, struct address *out)
{
    CHECK(is_slice(name));
    return maybe_set_address(out);
}

enum rc stub_address_parse(const char *text, struct address *out, struct err *err)
{
    CHECK(is_string(text) && !err);
    return maybe_set_address(out) ? RC_OK : RC_INVALID;
}

/* strlen for the name in a struct address, which does not end where its object ends. */
size_t stub_strlen(const char *name)
{
    CHECK(name[ADDRESS_NAME_MAX - 1] == '\0');
    return any_up_to(ADDRESS_NAME_MAX - 1);
}

#endif
