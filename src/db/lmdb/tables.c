#include "db/lmdb/tables.h"

#include "db/lmdb/impl.h"

#include <inttypes.h>
#include <stdio.h>

const char *const store_tables[TREE_COUNT] = {
    [TABLE_KEY] = "key",
    [TABLE_META] = "meta",
    [TABLE_LEASE] = "lease",
    [TABLE_AUTH_USER] = "auth_user",
    [TABLE_AUTH_ROLE] = "auth_role",
    [TABLE_ALARM] = "alarm",
    [TABLE_MEMBER] = "member",
    [TABLE_V2] = "v2",
    [OWN_TREE] = TABLE_OWN,
    [TABLES_TREE] = "of tables",
    [FREE_TREE] = "of free pages",
};

const uint32_t store_table_formats[TABLE_COUNT] = {[TABLE_V2] = STORE_FORMAT_V2};

struct btree tables_tree(const struct tables *t, const struct btree *file, unsigned i)
{
    struct btree tree = *file;
    tree.page_bytes = (uint32_t)t->header.page_bytes;
    tree.last_page = t->header.last_page;
    tree.name = store_tables[i];
    tree.kind = i == FREE_TREE                    ? TREE_FREE
                : i == TABLES_TREE                ? TREE_TABLES
                : i == OWN_TREE || i == TABLE_KEY ? TREE_PLAIN
                                                  : TREE_SEALED;
    tree.record = t->records[i];
    tree.has_digest = i < TABLE_COUNT && t->format >= STORE_FORMAT_DIGESTS;
    tree.digest = tree.has_digest ? t->digests.of[i] : 0;
    tree.digest_from = t->digests.from;
    return tree;
}

static bool note_table(void *arg, struct slice name, struct slice value)
{
    struct tables *t = arg;
    if (value.n != RECORD_BYTES || load_u16(name.p - NODE_HEAD + NODE_FLAGS_AT) != NODE_TABLE)
        return true;
    struct tree_record record = record_parse(value.p);
    unsigned i = 0;
    while (i <= OWN_TREE && !slice_is(name, store_tables[i]))
        i++;
    if (i <= OWN_TREE)
        t->records[i] = record;
    else if (record.rows > 0)
        (void)snprintf(t->unknown, sizeof(t->unknown), "%.*s", (int)name.n, (const char *)name.p);
    return true;
}

static bool note_own_row(void *arg, struct slice key, struct slice value)
{
    struct tables *t = arg;
    if (slice_is(key, KEY_FORMAT) && value.n == sizeof(t->format))
        t->format = load_u32(value.p);
    if (!row_unseal(TABLE_OWN, key, value, &value))
        return true;
    t->sealed_rows++;
    if (slice_is(key, KEY_DIGESTS) && value.n == sizeof(t->digests))
        memcpy(&t->digests, value.p, value.n);
    return true;
}

static bool has_table(const struct tables *t, unsigned i)
{
    return t->records[i].root != 0 || t->records[i].depth != 0;
}

enum rc tables_load(const struct btree *file, const struct dbfile_header *header,
                    struct tables *out)
{
    *out = (struct tables){.header = *header,
                           .records = {[TABLES_TREE] = header->tables, [FREE_TREE] = header->free}};
    struct btree tree = tables_tree(out, file, TABLES_TREE);
    enum rc rc = btree_scan(&tree, (struct slice){0}, note_table, out);
    for (unsigned i = 0; i <= OWN_TREE && rc == RC_OK; i++)
        if (has_table(out, i) && !record_is_valid(&out->records[i], TREE_PLAIN, header->last_page))
            rc = btree_damage(&tree, tree.record.root, "the record of a table is invalid");
    tree = tables_tree(out, file, OWN_TREE);
    return rc == RC_OK ? btree_scan(&tree, (struct slice){0}, note_own_row, out) : rc;
}

static bool note_level(void *arg, struct slice key, struct slice value)
{
    if (slice_is(key, STORE_KEY_LEVEL) && value.n >= sizeof(uint32_t))
        *(uint32_t *)arg = load_u32(value.p);
    return slice_cmp(key, SLICE_LIT(STORE_KEY_LEVEL)) < 0;
}

static enum rc refuse_format(uint32_t format, const char *path, struct err *err)
{
    if (format > STORE_FORMAT_NEWEST)
        return err_set(err, RC_VERSION,
                       "%s has database format %" PRIu32
                       ", but this moat supports formats up to %u: run the version that wrote it, "
                       "or a newer one",
                       path, format, STORE_FORMAT_NEWEST);
    return err_set(err, RC_VERSION,
                   "%s has database format %" PRIu32
                   ", but this moat needs format %u or later: save a snapshot with the version "
                   "that wrote it (moat ctl snapshot save), and import the snapshot into a new "
                   "data directory (moat import --snapshot)",
                   path, format, STORE_FORMAT);
}

/* Validate the file's format version. The version has no checksum, so compare it with the one
 * expected for the stored cluster feature level. An unsupported version that differs from the
 * expected one in a single bit is reported as damage. Any other unsupported version is taken to
 * come from another release, whose file must not be repaired. */
static enum rc check_format(const struct tables *t, const struct btree *file, const char *path,
                            struct err *err)
{
    struct btree meta = tables_tree(t, file, TABLE_META);
    uint32_t implied = t->records[TABLE_V2].rows > 0 ? STORE_FORMAT_V2 : STORE_FORMAT;
    meta.has_digest = false;
    enum rc rc = btree_scan(&meta, (struct slice){0}, note_level, &implied);
    /* An import can write a newer format than the feature level implies. Recognize such a file by
     * its table digests, which older formats lack. */
    if (implied < STORE_FORMAT_DIGESTS && (t->digests.of[TABLE_KEY] || t->digests.of[TABLE_META]))
        implied = STORE_FORMAT_DIGESTS;
    bool supported = t->format >= STORE_FORMAT && t->format <= STORE_FORMAT_NEWEST;
    bool flipped =
        rc == RC_OK && t->sealed_rows > 0 && __builtin_popcount(t->format ^ implied) == 1;
    if (!supported && !flipped && t->format != 0)
        return refuse_format(t->format, path, err);
    if (rc == RC_OK && (!supported || t->format < implied))
        return storage_report_damage(file->storage,
                                     "the format version is %" PRIu32 " instead of %" PRIu32,
                                     t->format, implied);
    return rc;
}

enum rc tables_check(const struct tables *t, const struct btree *file, const char *path,
                     struct err *err)
{
    if (t->header.txn == 0) /* the creation of the file was interrupted */
        return RC_OK;
    /* If moat's main tables are missing, the file either is damaged or belongs to another program.
     * Assume another program if the file has data in an unknown table, or too few tables. A list of
     * tables that was overwritten by another page is not mistaken for that, because it names no
     * table at all. */
    if (!has_table(t, OWN_TREE) && !has_table(t, TABLE_AUTH_ROLE) &&
        (t->unknown[0] || t->header.tables.rows < TABLE_COUNT))
        return err_set(err, RC_FOREIGN,
                       "%s is an LMDB file that belongs to another program. Move it away, or use "
                       "another data directory.",
                       path);
    enum rc rc = check_format(t, file, path, err);
    for (unsigned i = 0; i < TABLE_COUNT && rc == RC_OK; i++)
        if (!has_table(t, i) && store_table_formats[i] <= t->format)
            rc = storage_report_damage(file->storage, "table %s is missing", store_tables[i]);
    if (rc == RC_OK && t->sealed_rows + 1 != t->records[OWN_TREE].rows)
        rc = storage_report_damage(file->storage, "table " TABLE_OWN " has a damaged row");
    /* Refuse an unknown table only if it has rows. A newer release creates its tables at startup,
     * but leaves them empty until the cluster's feature level is raised. Until then, a downgrade
     * must remain possible. */
    if (rc != RC_OK || !t->unknown[0])
        return rc;
    return err_set(err, RC_VERSION,
                   "%s has data in table %s, which this moat does not know: run the version that "
                   "wrote it, or a newer one",
                   path, t->unknown);
}

uint64_t tables_used_pages(const struct tables *t)
{
    uint64_t pages = HEADER_PAGES;
    for (unsigned i = 0; i < TREE_COUNT; i++)
        pages += record_pages(&t->records[i]);
    return pages;
}
