/* fuzz: server/v2 */
/* Any bytes as a user and as a role of v2: what is taken can be stored and read again, also after
 * it was merged with itself. And as the name of a proxy's client, which comes through unchanged. */
#include "server/v2/record.h"

#include "core/base/must.h"
#include "net/http/on_behalf.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_records(struct slice text)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf json = {0};
    AUTO(buf_fini) struct buf why = {0};
    struct v2_user user;
    struct v2_role role;
    if (v2_user_parse(text, &arena, &user) == RC_OK) {
        const struct v2_user request = user;
        if (!v2_user_merge(&user, &request, &arena, &why))
            user = request;
        v2_user_json(&json, &user);
        must(v2_user_parse(buf_slice(&json), &arena, &user) != RC_MALFORMED);
        must(slice_eq(user.name, request.name));
    }
    buf_clear(&json);
    if (v2_role_parse(text, &arena, &role) == RC_OK) {
        const struct v2_role request = role;
        if (!v2_role_merge(&role, &request, &arena, &why))
            role = request;
        v2_role_json(&json, &role);
        must(v2_role_parse(buf_slice(&json), &arena, &role) != RC_MALFORMED);
        must(!v2_patterns_match(&role.permissions.read, role.name, true) ||
             v2_patterns_match(&role.permissions.read, role.name, false));
    }
}

static void try_behalf(struct slice text)
{
    AUTO(buf_fini) struct buf value = {0};
    AUTO(buf_fini) struct buf user = {0};
    struct http_header header = {SLICE_LIT(ON_BEHALF_HEADER), text};
    const struct http_request request = {.headers = &header, .header_count = 1};
    must(on_behalf_decode(&request, &user) && user.n <= text.n);
    buf_clear(&user);
    on_behalf_encode(text, &value);
    header.value = buf_slice(&value);
    must(on_behalf_decode(&request, &user) && slice_eq(buf_slice(&user), text));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    try_records(slice_of(data, size));
    try_behalf(slice_of(data, size));
    return 0;
}
