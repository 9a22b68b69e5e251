/* The header client-api-version, for all inputs and all states of the table of counters. */
#include "lib/buf.h"

#include "etcd/rpc/client_versions.c"

UNWIND(find_version, 18);
UNWIND(is_table, 20);

static struct client_versions table;

static bool is_table(void)
{
    bool valid = table.n <= CLIENT_VERSIONS_MAX;
    for (size_t i = 0; i < ARRAY_LEN(table.v); i++)
        valid &= table.v[i].len <= CLIENT_VERSION_LEN_MAX;
    return valid;
}

/* memcpy must stay within the text of the new entry, which is arbitrary already. */
void *stub_copy_anything(void *to, const void *from, size_t n)
{
    CHECK(can_read(from, n) && n <= CLIENT_VERSION_LEN_MAX);
    CHECK(table.n <= CLIENT_VERSIONS_MAX && to == table.v[FIRST + table.n - 1].text);
    return to;
}

void prove_find(void)
{
    STUBS(copy_anything);
    PLANTED("etcd/rpc/client_versions.c", "c->n == CLIENT_VERSIONS_MAX || ", "");
    CHECK(is_table()); /* the table starts with zeros */
    HAVOC(table);
    ASSUME(is_table());
    size_t before = table.n;
    struct client_version *entry = find_version(&table, any_slice());
    CHECK(is_table() && can_write(entry, sizeof(*entry)));
    REACH(table.n > before);
}
