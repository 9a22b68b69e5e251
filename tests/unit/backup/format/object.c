/* Signed objects, manifests and the marker. */
#include "backup/format/manifest.h"
#include "backup/format/marker.h"
#include "core/base/base64.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define TIMELINE "20261227T071500Z-3fa9"
#define NO_BODY                                                                                    \
    "\"body_size\":0,\"body_sha256\":"                                                             \
    "\"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855\""
#define META TIMELINE "/meta/0000000000000000009-0000000000001-00000002"

static struct backup_keys keys;
static struct backup_keys other_keys;

static const struct backup_header a_log = {
    .name = {BACKUP_LOG, TIMELINE, 5, 9, 1000, 7, 0},
    .cluster_id = UINT64_MAX,
    .term = UINT64_MAX,
    .at = {9, {1, 2}, {3, 4}},
    .complete_ms = 999,
    .log = {{5, 6}, 900, 800},
};

static void expect_failure(const char *name, struct slice bytes, enum rc rc, const char *words)
{
    struct backup_header h;
    struct err err = {0};
    assert_int_equal(backup_object_open(name, bytes, &keys, &h, NULL, &err), rc);
    if (!strstr(err.text, words) || !strstr(err.text, name))
        fail_msg("expected \"%s\" in: %s", words, err.text);
}

static void a_header_and_its_body_are_read_back(void **state)
{
    AUTO(buf_fini) struct buf object = {0};
    char name[BACKUP_NAME_MAX];
    struct backup_header h;
    struct slice body;
    (void)state;
    backup_object_sign(&a_log, SLICE_LIT("two\nlines"), &keys, &object);
    backup_name_text(&a_log.name, name);
    assert_int_equal(backup_object_open(name, buf_slice(&object), &keys, &h, &body, NULL), RC_OK);
    assert_true(slice_is(body, "two\nlines"));
    assert_true(h.cluster_id == UINT64_MAX && h.term == UINT64_MAX && h.complete_ms == 999);
    assert_memory_equal(&h.at, &a_log.at, sizeof(h.at));
    assert_memory_equal(&h.log, &a_log.log, sizeof(h.log));
    struct slice start = slice_of(object.p, object.n - body.n);
    assert_int_equal(backup_object_open_header(name, start, object.n, &keys, &h, NULL), RC_OK);
}

static void every_truncation_and_every_altered_byte_is_noticed(void **state)
{
    AUTO(buf_fini) struct buf object = {0};
    char name[BACKUP_NAME_MAX];
    (void)state;
    backup_object_sign(&a_log, SLICE_LIT("body"), &keys, &object);
    backup_name_text(&a_log.name, name);
    for (size_t i = 0; i < object.n; i++) {
        expect_failure(name, slice_of(object.p, i), RC_CORRUPT, "truncated");
        object.p[i] ^= 1;
        expect_failure(name, buf_slice(&object), RC_CORRUPT, "object");
        object.p[i] ^= 1;
    }
    buf_append_u8(&object, 0);
    expect_failure(name, buf_slice(&object), RC_CORRUPT, "was altered");
}

static void another_key_or_another_name_is_rejected(void **state)
{
    AUTO(buf_fini) struct buf object = {0};
    char name[BACKUP_NAME_MAX];
    (void)state;
    backup_object_sign(&a_log, SLICE_LIT("body"), &other_keys, &object);
    expect_failure(backup_name_text(&a_log.name, name), buf_slice(&object), RC_CORRUPT, "forged");
    buf_clear(&object);
    backup_object_sign(&a_log, SLICE_LIT("body"), &keys, &object);
    expect_failure(META, buf_slice(&object), RC_CORRUPT, "renamed");
}

static void the_writer_cannot_sign_a_drill(void **state)
{
    AUTO(buf_fini) struct buf object = {0};
    struct backup_header h = {.name = {BACKUP_DRILL, .time_ms = 1}, .drill.passed = true};
    struct backup_keys writer = keys;
    (void)state;
    writer.drill_sign = writer.writer_sign;
    backup_object_sign(&h, (struct slice){0}, &writer, &object);
    expect_failure("drill/0000000000001", buf_slice(&object), RC_CORRUPT, "forged");
}

static void the_longest_drill_message_fits_and_cannot_control_a_terminal(void **state)
{
    AUTO(buf_fini) struct buf object = {0};
    struct backup_header h = {.name = {BACKUP_DRILL, .time_ms = 1}};
    (void)state;
    memset(h.drill.message, '\x1b', sizeof(h.drill.message) - 1);
    backup_object_sign(&h, (struct slice){0}, &keys, &object);
    assert_int_equal(
        backup_object_open("drill/0000000000001", buf_slice(&object), &keys, &h, NULL, NULL),
        RC_OK);
    assert_null(strchr(h.drill.message, '\x1b'));
    assert_non_null(strstr(h.drill.message, "\\x1b"));
}

static enum rc open_line(const char *line)
{
    AUTO(buf_fini) struct buf object = {0};
    uint8_t signature[SIGN_SIGNATURE_LEN];
    struct backup_header h;
    buf_printf(&object, "%s\n", line);
    sign_message(&keys.writer_sign, buf_slice(&object), signature);
    base64_encode(slice_of(signature, sizeof(signature)), &object);
    buf_append_u8(&object, '\n');
    return backup_object_open(META, buf_slice(&object), &keys, &h, NULL, NULL);
}

static void new_members_are_skipped_but_a_new_format_is_refused(void **state)
{
#define START "{\"moat_backup\":1,\"name\":\"" META "\"," NO_BODY ",\"cluster_id\":\"1\""
    (void)state;
    assert_int_equal(open_line(START ",\"term\":2,\"later\":[{\"a\":1}],\"size\":\"x\"}"), RC_OK);
    assert_int_equal(open_line(START "}"), RC_CORRUPT);
    assert_int_equal(open_line(START ",\"term\":2,\"term\":2}"), RC_CORRUPT);
    assert_int_equal(open_line(START ",\"term\":-2}"), RC_CORRUPT);
    assert_int_equal(open_line(START ",\"term\":2}x"), RC_CORRUPT);
    assert_int_equal(open_line("{\"moat_backup\":2,\"anything\":0}"), RC_VERSION);
}

static void a_manifest_recognizes_its_parts(void **state)
{
    AUTO(backup_manifest_fini)
    struct backup_manifest m = {
        .header = {.name = {BACKUP_MANIFEST, TIMELINE, 0, 9, 1, 2, 0},
                   .base = {-1, .origin = {BACKUP_CAUSE_DIVERGED, TIMELINE, 77}}}};
    AUTO(backup_manifest_fini) struct backup_manifest read = {0};
    AUTO(buf_fini) struct buf object = {0};
    char name[BACKUP_NAME_MAX];
    struct backup_header h;
    struct slice body;
    (void)state;
    backup_manifest_add(&m, SLICE_LIT("abc"));
    backup_manifest_add(&m, SLICE_LIT("d"));
    backup_manifest_sign(&m, &keys, &object);
    backup_name_text(&m.header.name, name);
    assert_int_equal(backup_object_open(name, buf_slice(&object), &keys, &h, &body, NULL), RC_OK);
    assert_true(slice_has_prefix(
        body, SLICE_LIT("ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad  "
                        "0000000000000000009-0000000000001-00000002.000000\n")));
    assert_true(h.base.compact_revision == 0 && h.base.origin.cause == BACKUP_CAUSE_DIVERGED);
    for (size_t n = 0; n < body.n; n++)
        assert_int_equal(backup_manifest_parse(&h, slice_of(body.p, n), &read, NULL), RC_CORRUPT);
    assert_int_equal(backup_manifest_parse(&h, body, &read, NULL), RC_OK);
    assert_int_equal(backup_manifest_parts(&read), 2);
    assert_int_equal(backup_manifest_check_part(&read, 0, SLICE_LIT("abc"), NULL), RC_OK);
    assert_int_equal(backup_manifest_check_part(&read, 1, SLICE_LIT("d"), NULL), RC_OK);
    assert_int_equal(backup_manifest_check_part(&read, 0, SLICE_LIT("abd"), NULL), RC_CORRUPT);
    assert_int_equal(backup_manifest_check_part(&read, 0, SLICE_LIT("ab"), NULL), RC_CORRUPT);
}

static void the_marker_gives_only_public_keys(void **state)
{
    AUTO(buf_fini) struct buf object = {0};
    struct backup_keys read;
    (void)state;
    backup_marker_sign(&keys, 1, &object);
    assert_int_equal(backup_marker_open(buf_slice(&object), &read, NULL), RC_OK);
    assert_true(read.can_verify && !read.can_sign && !read.plaintext && read.identities_n == 0);
    assert_true(verify_key_eq(&read.writer_verify, &keys.writer_verify));
    assert_true(verify_key_eq(&read.drill_verify, &keys.drill_verify));
    assert_int_equal(read.recipients_n, 1);
    assert_memory_equal(&read.recipients[0], &keys.recipients[0], sizeof(read.recipients[0]));
    for (size_t i = 0; i < object.n; i++) {
        assert_int_equal(backup_marker_open(slice_of(object.p, i), &read, NULL), RC_CORRUPT);
        object.p[i] ^= 1;
        assert_int_equal(backup_marker_open(buf_slice(&object), &read, NULL), RC_CORRUPT);
        object.p[i] ^= 1;
    }
    assert_int_equal(backup_marker_open(SLICE_LIT("{\"moat_backup\":2}\n"), &read, NULL),
                     RC_VERSION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_header_and_its_body_are_read_back),
        cmocka_unit_test(every_truncation_and_every_altered_byte_is_noticed),
        cmocka_unit_test(another_key_or_another_name_is_rejected),
        cmocka_unit_test(the_writer_cannot_sign_a_drill),
        cmocka_unit_test(the_longest_drill_message_fits_and_cannot_control_a_terminal),
        cmocka_unit_test(new_members_are_skipped_but_a_new_format_is_refused),
        cmocka_unit_test(a_manifest_recognizes_its_parts),
        cmocka_unit_test(the_marker_gives_only_public_keys),
    };
    backup_keys_generate(&keys);
    backup_keys_generate(&other_keys);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
