/* An image is a store as one commit has left it, whatever is committed while it is read. */
#include "db/lmdb/image.h"

#include "db/lmdb/impl.h"

#include "helper.h"

#include <string.h>

#define PIECE 5000u /* no multiple of a page */

static uint8_t *read_whole(struct image *image, uint64_t size)
{
    uint8_t *bytes = malloc(size);
    assert_non_null(bytes);
    for (uint64_t at = 0; at < size; at += PIECE)
        assert_int_equal(image_read(image, at, size - at < PIECE ? size - at : PIECE, bytes + at),
                         RC_OK);
    return bytes;
}

static void churn(struct place *p, unsigned first)
{
    for (unsigned i = first; i < first + 100; i += 20) {
        assert_int_equal(fill(p, i, 20, 9000), RC_OK);
        assert_int_equal(unfill(p, i, 19), RC_OK);
        put(p, "k", "other");
    }
}

static void later_commits_are_not_in_it(void **state)
{
    struct place *p = *state;
    assert_int_equal(place_open(p), RC_OK);
    for (unsigned round = 0; round < 3;
         round++) { /* of an image too, and with either header page */
        struct image *image;
        uint64_t size;
        churn(p, round * 200);
        for (unsigned i = 0; i <= round; i++)
            put(p, "k", "v");
        assert_int_equal(image_open(p->s, &image, &size), RC_OK);
        uint8_t *before = read_whole(image, size);
        churn(p, round * 200 + 100);
        uint8_t *after = read_whole(image, size);
        assert_true(memcmp(before, after, size) == 0);
        image_close(image);
        place_close(p);
        write_file(p->path, after, size);
        assert_int_equal(place_open(p), RC_OK);
        holds(p, TABLE_META, "k", "v");
        for (unsigned i = 0; i < round * 200 + 200; i++) {
            uint8_t key[17];
            struct slice value;
            assert_int_equal(storage_get(p->s, TABLE_KEY, filled_key(i, key), &value),
                             i % 200 < 100 && i % 20 == 19 ? RC_OK : RC_NOT_FOUND);
        }
        free(before);
        free(after);
    }
    place_close(p);
}

static void it_gives_way_on_a_full_disk(void **state)
{
    struct place *p = *state;
    struct image *image;
    uint64_t size;
    uint8_t byte;
    assert_int_equal(place_open(p), RC_OK);
    assert_int_equal(image_open(p->s, &image, &size), RC_OK);
    CONTAINER_OF(p->s, struct store, storage)->room_tight = true;
    assert_int_equal(image_read(image, 0, 1, &byte), RC_NO_SPACE);
    image_close(image);
    assert_int_equal(image_open(p->s, &image, &size), RC_NO_SPACE);
    place_close(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(later_commits_are_not_in_it, place_setup, place_teardown),
        cmocka_unit_test_setup_teardown(it_gives_way_on_a_full_disk, place_setup, place_teardown),
    };
    return cmocka_run_group_tests_name("store/image", tests, NULL, NULL);
}
