#include "wire/method.h"

#include "wire/raft_request.h"

#define METHOD(name, path, message, ...)                                                           \
    METHOD_OF(name, path, message##_request, message##_response, __VA_ARGS__)
/* The first variable argument is the value of .cost. It has no parameter name, because GCC 12
 * requires at least one argument for "...". */
#define METHOD_OF(name, path, request, response, guard_, call_, namespace_, ...)                   \
    [METHOD_##name] = {"/" path,           &wire_##request, &wire_##response,                      \
                       .guard = guard_,    .call = call_,   .namespace_rule = namespace_,          \
                       .cost = __VA_ARGS__},

const struct wire_method wire_methods[METHOD_COUNT] = {
#include "wire/method.def"
};
