/* The same file serves on machines whose pages are smaller or larger than those it was made with.
 */
#include "helper.h"

#include "core/base/cc.h"
#include "db/lmdb/impl.h"
#include "db/lmdb/remains.h"

#include <dlfcn.h>
#include <stdio.h>
#include <unistd.h>

#define VALUE 700u

/* What LMDB takes for the machine's page when it makes a file; 0: the real one. */
static long pretended;

/* Thread sanitizer calls it as well, before it can follow anybody. */
#if __has_attribute(disable_sanitizer_instrumentation)
__attribute__((disable_sanitizer_instrumentation))
#endif
long sysconf(int name)
{
    static long (*real)(int);
    if (!real)
        *(void **)&real = dlsym(RTLD_NEXT, "sysconf");
    return name == _SC_PAGESIZE && pretended ? pretended : real(name);
}

static void has(struct place *p, unsigned i, bool there)
{
    uint8_t key[17];
    struct slice got;
    enum rc rc = storage_get(p->s, TABLE_KEY, filled_key(i, key), &got);
    assert_int_equal(rc, there ? RC_OK : RC_NOT_FOUND);
    if (there)
        assert_true(got.n == VALUE && got.p[0] == 'v' && got.p[VALUE - 1] == 'v');
}

/* Where a value was read is remembered, but not on the page that the next append replaces: both
 * need to know where pages begin. */
static void works(struct place *p)
{
    for (unsigned i = 0; i < 600; i++) {
        assert_int_equal(fill(p, i, 1, VALUE), RC_OK);
        has(p, i, true);
        if (i > 3)
            has(p, i - 3, true);
    }
    assert_int_equal(unfill(p, 0, 300), RC_OK);
    for (unsigned i = 0; i < 600; i++)
        has(p, i, i >= 300);
    store_trim_resident(p->s);
    uint8_t key[17];
    struct slice got;
    assert_int_equal(storage_get(p->s, TABLE_KEY, filled_key(599, key), &got), RC_OK);
    assert_true(is_resident(p, got));
}

static const long made_on[] = {4096, 16384, 65536};

/* Replace the database with an empty one from such a machine. Returns the file's page size. */
static size_t create_on(struct place *p, long machine_page)
{
    place_close(p);
    (void)unlink(p->path);
    pretended = machine_page;
    enum rc rc = place_open(p);
    pretended = 0;
    assert_int_equal(rc, RC_OK);
    put(p, "made on", "another machine");
    place_reopen(p);
    const struct store *s = (const void *)p->s;
    assert_int_equal(s->page_bytes, machine_page < 32768 ? machine_page : 32768);
    return s->page_bytes;
}

static void a_file_serves_machines_of_any_page_size(void **state)
{
    struct place *p = *state;
    for (size_t i = 0; i < ARRAY_LEN(made_on); i++) {
        create_on(p, made_on[i]);
        holds(p, TABLE_META, "made on", "another machine");
        works(p);
    }
}

/* LMDB reuses its page buffers, so the unused part of a page has the bytes of earlier values. */
static void the_unused_part_of_a_large_page_is_ignored(void **state)
{
    static const uint8_t like_a_header[] = {[16] = 0xde, 0xc0, 0xef, 0xbe};
    struct place *p = *state;
    size_t page = create_on(p, 65536);
    const struct store *s = (const void *)p->s;
    uint64_t own = s->base.tables.records[OWN_TREE].root * page;
    place_close(p);
    for (size_t at = 4096; at < page; at += 4096)
        poke_file(p->path, own + at, like_a_header, sizeof(like_a_header));
    assert_int_equal(place_open(p), RC_OK);
    holds(p, TABLE_META, "made on", "another machine");
}

static void a_file_of_any_page_size_is_verified_and_salvaged(void **state)
{
    struct place *p = *state;
    char scratch[96];
    uint8_t garbage[DBFILE_HEADER_BYTES];
    memset(garbage, 0x5a, sizeof(garbage));
    (void)snprintf(scratch, sizeof(scratch), "%s.copy", p->path);
    p->opt.verifies_all = true;
    for (size_t i = 0; i < ARRAY_LEN(made_on); i++) {
        size_t page = create_on(p, made_on[i]);
        fill_revisions(p, 1, 300, VALUE);
        fill_revisions(p, 301, 5, 100000);
        place_reopen(p);
        place_close(p);

        /* Only the header pages record the page size. */
        poke_file(p->path, 0, garbage, sizeof(garbage));
        poke_file(p->path, page, garbage, sizeof(garbage));
        assert_int_equal(place_open(p), RC_CORRUPT);
        AUTO(remains_fini) struct remains found = {0};
        assert_int_equal(remains_read(p->path, scratch, &found, NULL), RC_OK);
        assert_int_equal(found.tables[TABLE_KEY].n, 305);
        for (size_t row = 0; row < 305; row++)
            assert_false(found.tables[TABLE_KEY].rows[row].damaged);
    }
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, place_setup, place_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_file_serves_machines_of_any_page_size),
        TEST(the_unused_part_of_a_large_page_is_ignored),
        TEST(a_file_of_any_page_size_is_verified_and_salvaged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
