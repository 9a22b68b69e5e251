#include "server/v2/accounts.h"

#include "db/v2store/path.h"

enum v2_switch v2_accounts_switch(const struct v2_store *s)
{
    struct v2_node node;
    /* Fast path: skip the lookup if v2 users, roles and the auth setting were never written. */
    bool untouched = v2_admin_index(s) == V2_FIRST_INDEX;
    if (untouched || !v2_find(s, V2_ADMIN, SLICE_LIT(V2_ACCOUNTS_SWITCH), &node))
        return V2_SWITCH_OFF;
    return slice_eq(node.value, SLICE_LIT(V2_ACCOUNTS_OPENED)) ? V2_SWITCH_OPENED : V2_SWITCH_ON;
}

/* Reject names that path cleaning would change. Otherwise a certificate for "x/../root" would
 * authenticate as root. */
struct slice v2_accounts_path(const char *dir, struct slice name, struct arena *arena)
{
    struct slice above = slice_str(dir);
    if (name.n == 0 || memchr(name.p, '/', name.n))
        return (struct slice){0};
    uint8_t *p = arena_alloc(arena, above.n + 1 + name.n);
    memcpy(p, above.p, above.n);
    p[above.n] = '/';
    memcpy(p + above.n + 1, name.p, name.n);
    struct slice path = slice_of(p, above.n + 1 + name.n);
    return v2_path_is_clean(path) ? path : (struct slice){0};
}

static struct slice json_of(const struct v2_store *s, const char *dir, struct slice name,
                            struct arena *arena)
{
    struct v2_node node;
    struct slice path = v2_accounts_path(dir, name, arena);
    return path.n > 0 && v2_find(s, V2_ADMIN, path, &node) ? node.value : (struct slice){0};
}

struct slice v2_accounts_role_json(const struct v2_store *s, struct slice name, struct arena *arena)
{
    if (slice_eq(name, SLICE_LIT("root")))
        return SLICE_LIT(
            "{\"role\":\"root\",\"permissions\":{\"kv\":{\"read\":[\"/*\"],\"write\":[\"/*\"]}}}");
    return json_of(s, V2_ACCOUNTS_ROLES, name, arena);
}

bool v2_accounts_role(const struct v2_store *s, struct slice name, struct arena *arena,
                      struct v2_role *out)
{
    struct slice json = v2_accounts_role_json(s, name, arena);
    return json.n > 0 && v2_role_parse(json, arena, out) == RC_OK;
}

bool v2_accounts_user(const struct v2_store *s, struct slice name, struct arena *arena,
                      struct v2_user *out)
{
    struct slice json = json_of(s, V2_ACCOUNTS_USERS, name, arena);
    if (json.n == 0 || v2_user_parse(json, arena, out) != RC_OK)
        return false;
    v2_user_attach_root(out, arena);
    return true;
}

bool v2_accounts_have_root(const struct v2_store *s)
{
    struct v2_node node;
    return v2_find(s, V2_ADMIN, SLICE_LIT(V2_ACCOUNTS_USERS "/root"), &node);
}

static bool add_bytes(void *arg, const struct v2_node *child)
{
    *(size_t *)arg += child->name.n + child->value.n + V2_NODE_BYTES;
    return true;
}

size_t v2_accounts_bytes(struct v2_store *s)
{
    size_t bytes = 0;
    v2_each(s, V2_ADMIN, SLICE_LIT(V2_ACCOUNTS_USERS), add_bytes, &bytes);
    v2_each(s, V2_ADMIN, SLICE_LIT(V2_ACCOUNTS_ROLES), add_bytes, &bytes);
    return bytes;
}
