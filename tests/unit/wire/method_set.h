/* method_set - compares the methods that have some property with a recorded list. */
#ifndef MOAT_TESTS_METHOD_SET_H
#define MOAT_TESTS_METHOD_SET_H

#include "wire/method.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* `expected` has the services and names of all methods for which `has` returns true, in the order
 * of method.def: "KV: Put Range; Watch: Watch". */
static inline void assert_methods(bool (*has)(enum wire_method_id id, int arg), int arg,
                                  const char *expected)
{
    AUTO(buf_fini) struct buf found = {0};
    struct slice last = {0};
    for (enum wire_method_id id = 0; id < METHOD_COUNT; id++) {
        struct slice name = slice_str(strrchr(wire_methods[id].path, '.') + 1);
        struct slice service = slice_take_until(&name, '/');
        if (!has(id, arg))
            continue;
        if (!slice_eq(service, last))
            buf_printf(&found, "%s%.*s:", found.n ? "; " : "", (int)service.n,
                       (const char *)service.p);
        buf_printf(&found, " %.*s", (int)name.n, (const char *)name.p);
        last = service;
    }
    buf_append_u8(&found, 0);
    assert_string_equal((const char *)found.p, expected);
}

#endif
