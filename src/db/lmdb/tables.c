#include "db/lmdb/tables.h"

#include "core/base/mem.h"

#define ROOT_DBI 1 /* LMDB's table of all named tables */

const char *const store_tables[TABLE_COUNT] = {
    [TABLE_KEY] = "key",
    [TABLE_META] = "meta",
    [TABLE_LEASE] = "lease",
    [TABLE_AUTH_USER] = "auth_user",
    [TABLE_AUTH_ROLE] = "auth_role",
    [TABLE_ALARM] = "alarm",
    [TABLE_MEMBER] = "member",
    [TABLE_V2] = "v2",
};

const uint32_t store_table_formats[TABLE_COUNT] = {[TABLE_V2] = STORE_FORMAT_V2};

static bool is_known(struct slice name)
{
    for (size_t t = 0; t < TABLE_COUNT; t++)
        if (slice_eq(name, slice_str(store_tables[t])))
            return true;
    return slice_eq(name, SLICE_LIT(TABLE_OWN));
}

/* A newer release creates its tables when it starts, but writes to them only after the cluster
 * level was raised. So an empty table does not close the way back, and one with rows does. */
static enum rc check_unknown(struct store *s, MDB_txn *txn, struct slice key, struct err *err)
{
    AUTO(mem_free_at) char *name = mem_printf("%.*s", (int)key.n, (const char *)key.p);
    MDB_dbi table;
    MDB_stat stat;
    int code = mdb_dbi_open(txn, name, 0, &table);
    if (!code) {
        code = mdb_stat(txn, table, &stat);
        mdb_dbi_close(s->env, table);
    }
    if (code)
        return err_set(err, RC_CORRUPT, "%s: cannot open table %s: %s", s->path, name,
                       mdb_strerror(code));
    if (stat.ms_entries == 0)
        return RC_OK;
    return err_set(err, RC_VERSION,
                   "%s has data in table %s, which this moat does not know: run the version that "
                   "wrote it, or a newer one",
                   s->path, name);
}

static enum rc check_unknown_tables(struct store *s, MDB_txn *txn, struct err *err)
{
    MDB_cursor *cursor = NULL;
    MDB_val k = {0};
    MDB_val v;
    enum rc rc = RC_OK;
    int code = mdb_cursor_open(txn, ROOT_DBI, &cursor);
    while (!code && rc == RC_OK && (code = mdb_cursor_get(cursor, &k, &v, MDB_NEXT)) == 0)
        if (!is_known(slice_of_val(&k)))
            rc = check_unknown(s, txn, slice_of_val(&k), err);
    mdb_cursor_close(cursor);
    if (rc == RC_OK && code != MDB_NOTFOUND)
        return err_set(err, store_rc(code), "%s: cannot list the database tables: %s", s->path,
                       mdb_strerror(code));
    return rc;
}

enum rc tables_open(struct store *s, MDB_txn *txn, uint32_t format, struct err *err)
{
    for (size_t t = 0; t < TABLE_COUNT; t++) {
        unsigned flags = store_table_formats[t] > format ? MDB_CREATE : 0;
        int code = mdb_dbi_open(txn, store_tables[t], flags, &s->tables[t]);
        if (code)
            return err_set(err, RC_CORRUPT, "%s: cannot open table %s: %s", s->path,
                           store_tables[t], mdb_strerror(code));
    }
    return check_unknown_tables(s, txn, err);
}
