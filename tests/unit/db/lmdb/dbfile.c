/* A file that LMDB would trust and should not is refused before it is mapped; a healthy one that
 * merely looks short is not. */
#include "helper.h"

#include "core/base/cc.h"
#include "core/base/mem.h"
#include "core/base/rng.h"
#include "core/base/wr.h"
#include "db/lmdb/dbfile.h"
#include "db/lmdb/verify.h"

#include <fcntl.h>
#include <unistd.h>

struct dbfile {
    uint64_t size;
    uint64_t last_page;
    uint64_t page_bytes;
};

static enum rc judge(struct place *p, struct dbfile *f)
{
    int fd = open(p->path, O_RDONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    p->err = (struct err){0};
    enum rc rc = verify_file(fd, p->path, false, &p->err);
    AUTO(page_reader_fini) struct page_reader reader = {.fd = fd};
    struct dbfile_header h;
    if (rc == RC_OK && dbfile_read_header(&reader, &h) == RC_OK)
        *f = (struct dbfile){size_of_file(p->path), h.last_page, h.page_bytes};
    close(fd);
    return rc;
}

static void made(struct place *p)
{
    place_reopen(p);
    assert_int_equal(fill(p, 0, 2000, 300), RC_OK);
    place_close(p);
}

static void a_healthy_file_passes(void **state)
{
    struct place *p = *state;
    struct dbfile f = {0};
    made(p);
    assert_int_equal(judge(p, &f), RC_OK);
    assert_int_equal(f.page_bytes, lmdb_page_bytes());
    assert_int_equal(f.size, size_of_file(p->path));
    assert_true((f.last_page + 1) * f.page_bytes >= 2000 * 300);
}

static void other_kinds_of_files_are_foreign(void **state)
{
    struct place *p = *state;
    uint8_t bytes[8192] = {0};
    store_u32(bytes + 16, 0xED0CDAEDu); /* bbolt */
    write_file(p->path, bytes, sizeof(bytes));
    assert_int_equal(place_open(p), RC_FOREIGN);
    says(p, "an etcd database (bbolt)");
    struct rng rng;
    rng_seed(&rng, 1);
    for (size_t i = 0; i < sizeof(bytes); i++)
        bytes[i] = (uint8_t)rng_u64(&rng);
    memcpy(bytes + 16, "abcd", 4);
    write_file(p->path, bytes, sizeof(bytes));
    assert_int_equal(place_open(p), RC_FOREIGN);
    says(p, "the bytes 61 62 63 64");
    assert_int_equal(size_of_file(p->path), sizeof(bytes)); /* and it was not touched */
    memset(bytes, 0, sizeof(bytes));
    write_file(p->path, bytes, sizeof(bytes));
    assert_int_equal(place_open(p), RC_CORRUPT);
    write_file(p->path, "short", 5);
    assert_int_equal(place_open(p), RC_CORRUPT);
    says(p, "is truncated");
}

/* Cut anywhere, it is refused; never believed, never a crash. */
static void a_file_cut_short_is_refused(void **state)
{
    struct place *p = *state;
    struct dbfile f = {0};
    made(p);
    uint64_t size = size_of_file(p->path);
    uint64_t step = size / 64;
    for (uint64_t n = size - 1; n > step + 1; n -= n % 3 ? step : step + 1) {
        assert_int_equal(truncate(p->path, (off_t)n), 0);
        assert_int_equal(judge(p, &f), RC_CORRUPT);
        says(p, "is truncated");
    }
    assert_int_equal(place_open(p), RC_CORRUPT);
    uint64_t header = 2 * lmdb_page_bytes();
    for (uint64_t n = header - 1; n > 0; n -= n > 4096 ? 97 : 1) {
        assert_int_equal(truncate(p->path, (off_t)n), 0);
        assert_int_equal(judge(p, &f), RC_CORRUPT);
    }
}

/* Random puts, large and small, and in every third batch all keys deleted again at its end. */
static enum rc churn(struct place *p, struct rng *rng, bool empty)
{
    enum { KEYS = 300, OPS = 600 };
    static const uint8_t value[100000];
    struct storage_op ops[OPS];
    uint8_t keys[OPS][4];
    for (size_t i = 0; i < OPS; i++) {
        bool clearing = empty && i >= OPS - KEYS;
        bool put = !clearing && rng_chance(rng, 600000);
        size_t size = rng_below(rng, rng_chance(rng, 100000) ? sizeof(value) : 500);
        store_u32_big(keys[i], (uint32_t)(clearing ? i - (OPS - KEYS) : rng_below(rng, KEYS)));
        ops[i] = (struct storage_op){TABLE_V2, put ? STORAGE_PUT : STORAGE_DELETE,
                                     slice_of(keys[i], 4), slice_of(value, put ? size : 0)};
    }
    return storage_commit(p->s, ops, OPS);
}

/* Pages that one transaction took from the end and gave back are never written: the file ends
 * before its last page, and nothing is wrong. One page more taken away is. */
static void missing_pages_that_are_free_do_no_harm(void **state)
{
    struct place *p = *state;
    struct dbfile f = {0};
    struct rng rng;
    unsigned shorter = 0;
    unsigned refused = 0;
    rng_seed(&rng, 7);
    for (unsigned round = 0; round < 60; round++) {
        assert_int_equal(place_open(p), RC_OK);
        assert_int_equal(churn(p, &rng, round % 3 == 2), RC_OK);
        place_close(p);
        assert_int_equal(judge(p, &f), RC_OK);
        if (f.last_page + 1 <= f.size / f.page_bytes)
            continue;
        shorter++;
        int fd = open(p->path, O_RDWR | O_CLOEXEC);
        uint8_t page[DBFILE_PAGE_BYTES_MAX];
        uint64_t at = f.size - f.page_bytes;
        assert_int_equal(pread(fd, page, f.page_bytes, (off_t)at), f.page_bytes);
        assert_int_equal(ftruncate(fd, (off_t)at), 0);
        refused += judge(p, &(struct dbfile){0}) == RC_CORRUPT; /* unless that one is free too */
        assert_int_equal(pwrite(fd, page, f.page_bytes, (off_t)at), f.page_bytes);
        close(fd);
    }
    assert_true(shorter > 0);
    assert_true(refused > 0);
}

/* Startup does not read a large table `key`, but finds that its last pages are missing. */
static void one_missing_page_in_use_is_too_many(void **state)
{
    struct place *p = *state;
    made(p);
    place_reopen(p);
    assert_int_equal(unfill(p, 0, 1000), RC_OK);
    for (unsigned i = 0; i < 4; i++) /* the other trees move into free pages */
        put(p, "k", "v");
    assert_int_equal(fill(p, 2000, 1, 5u << 20), RC_OK);
    place_close(p);
    assert_int_equal(truncate(p->path, (off_t)size_of_file(p->path) - 1), 0);
    assert_int_equal(place_open(p), RC_CORRUPT);
    says(p, "is truncated");
}

struct damage {
    uint64_t at; /* from the header page's beginning */
    uint64_t value;
    size_t width;
    enum rc rc;
    const char *part;
};

/* Offsets: docs/internals/formats/store.md, header page. */
static const struct damage damages[] = {
    {0, 9, 8, RC_CORRUPT, "not marked as a header page"},
    {10, 0, 2, RC_CORRUPT, "not marked as a header page"},
    {20, 3, 4, RC_CORRUPT, "version is wrong"},
    {40, 0, 4, RC_CORRUPT, "page size"},
    {40, 4097, 4, RC_CORRUPT, "page size"},
    {40, 65536, 4, RC_CORRUPT, "page size"},
    {40, 1u << 20, 4, RC_CORRUPT, "page size"},
    {46, 77, 2, RC_CORRUPT, "outside the file"},
    {80, 1, 8, RC_CORRUPT, "outside the file"},
    {128, 1ull << 40, 8, RC_CORRUPT, "outside the file"},
    {136, 0, 8, RC_CORRUPT, "last page number"},
    {136, UINT64_MAX, 8, RC_CORRUPT, "last page number"},
};

static void damaged_header_pages_are_named(void **state)
{
    struct place *p = *state;
    uint8_t before[8];
    uint8_t after[8];
    made(p);
    uint64_t page = lmdb_page_bytes();
    for (uint64_t which = 0; which < 2; which++) {
        for (size_t i = 0; i < ARRAY_LEN(damages); i++) {
            const struct damage *d = &damages[i];
            int fd = open(p->path, O_RDONLY | O_CLOEXEC);
            uint64_t at = which * page + d->at;
            assert_int_equal(pread(fd, before, d->width, (off_t)at), d->width);
            close(fd);
            store_u64(after, d->value);
            poke_file(p->path, at, after, d->width);
            assert_int_equal(place_open(p), d->rc);
            says(p, d->part);
            poke_file(p->path, at, before, d->width);
        }
        store_u32(after, 0);
        uint64_t magic = which * page + 16;
        poke_file(p->path, magic, after, 4);
        assert_int_equal(place_open(p), RC_CORRUPT);
        store_u32(after, 0xBEEFC0DEu);
        poke_file(p->path, magic, after, 4);
    }
    place_reopen(p); /* and unharmed it opens */
    place_close(p);
    poke_file(p->path, 20, "\2", 1);
    poke_file(p->path, page + 20, "\2", 1);
    assert_int_equal(place_open(p), RC_VERSION);
    says(p, "LMDB file format 2");
}

static void a_transaction_number_on_the_wrong_page_is_damage(void **state)
{
    struct place *p = *state;
    struct dbfile f = {0};
    uint8_t odd[8];
    made(p);
    store_u64(odd, 101);
    poke_file(p->path, 144, odd, sizeof(odd));
    assert_int_equal(judge(p, &f), RC_CORRUPT);
    says(p, "header page 0");
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, place_setup, place_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_healthy_file_passes),
        TEST(other_kinds_of_files_are_foreign),
        TEST(a_file_cut_short_is_refused),
        TEST(missing_pages_that_are_free_do_no_harm),
        TEST(one_missing_page_in_use_is_too_many),
        TEST(damaged_header_pages_are_named),
        TEST(a_transaction_number_on_the_wrong_page_is_damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
