/* The lookup of the user whom a v2 request names, for all names. */
#include "lib/arena.h"
#include "lib/tokens_path.h"

STUBS(v2_path_take, v2_path_is_clean, v2_tree_child);

#define LOOP_v2_tree_walk_1 INDUCTION(true, havoc_slice(&path), havoc_slice(rest), HAVOC(n))

#include "db/v2store/tree.c"
#include "server/v2/accounts.c"

/* The real function only hashes the name, and compares it with the stored names. */
struct node *stub_v2_tree_child(const struct v2_store *s, const struct node *dir, struct slice name)
{
    CHECK(is_slice(name));
    return ANY(struct node *);
}

void prove_path(void)
{
    PLANTED("server/v2/accounts.c", "arena, above.n + 1 + name.n)", "arena, above.n + name.n)");
    struct slice path = v2_accounts_path(V2_ACCOUNTS_USERS, any_slice(), NULL);
    CHECK(is_slice(path));
    REACH(path.n > 0);
}

void prove_walk(void)
{
    PLANTED("db/v2store/tree.c", "path; path.n > 0;", "path; path.p;");
    struct v2_store store;
    struct slice rest;
    (void)v2_tree_walk(&store, V2_ADMIN, any_slice(), &rest);
    CHECK(is_slice(rest));
    REACH(rest.n == 0);
}
