/* The same file serves on machines whose pages are smaller or larger than those it was made with.
 */
#include "helper.h"

#include "core/base/cc.h"
#include "db/lmdb/impl.h"

#include <dlfcn.h>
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

static void a_file_serves_machines_of_any_page_size(void **state)
{
    struct place *p = *state;
    static const long made_on[] = {4096, 16384, 65536};
    for (size_t i = 0; i < ARRAY_LEN(made_on); i++) {
        pretended = made_on[i];
        enum rc rc = place_open(p);
        pretended = 0;
        assert_int_equal(rc, RC_OK);
        put(p, "made on", "another machine");
        place_reopen(p);
        const struct store *s = (const void *)p->s;
        assert_int_equal(s->page_bytes, made_on[i] < 32768 ? made_on[i] : 32768);
        holds(p, TABLE_META, "made on", "another machine");
        works(p);
        place_close(p);
        assert_int_equal(unlink(p->path), 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_file_serves_machines_of_any_page_size, place_setup,
                                        place_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
