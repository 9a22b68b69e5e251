/* Streams are exchanged with the program age, and no damage goes unnoticed. */
#include "core/age/age.h"

#include "core/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define TAG_LEN 16

static const size_t sizes[] = {
    0, 1, AGE_CHUNK_LEN - 1, AGE_CHUNK_LEN, AGE_CHUNK_LEN + 1, 2 * (size_t)AGE_CHUNK_LEN, 200000};

static struct buf message(size_t n)
{
    struct buf b = {0};
    for (size_t i = 0; i < n; i++)
        buf_append_u8(&b, (uint8_t)(i % 251));
    return b;
}

static struct slice take(struct slice *rest, size_t step)
{
    struct slice piece = slice_of(rest->p, step < rest->n ? step : rest->n);
    *rest = slice_skip(*rest, piece.n);
    return piece;
}

static struct buf encrypted(const struct age_recipient *to, size_t n, struct slice in, size_t step)
{
    struct buf out = {0};
    struct age_writer *w = age_writer_new(to, n, &out);
    while (in.n > 0)
        age_writer_add(w, take(&in, step), &out);
    age_writer_finish(w, &out);
    age_writer_free(w);
    return out;
}

static enum rc append(void *arg, struct slice bytes, struct err *err)
{
    (void)err;
    buf_append_slice(arg, bytes);
    return RC_OK;
}

/* On success, the plaintext must be `expected`. */
static enum rc decrypt(const struct age_identity *id, struct slice in, size_t step,
                       struct slice expected)
{
    AUTO(buf_fini) struct buf out = {0};
    struct age_reader *r = age_reader_new(id, 1, (struct seal_sink){append, &out});
    enum rc rc = RC_OK;
    while (rc == RC_OK && in.n > 0)
        rc = age_reader_add(r, take(&in, step), NULL);
    if (rc == RC_OK)
        rc = age_reader_finish(r, NULL);
    age_reader_free(r);
    assert_true(rc == RC_OK ? slice_eq(buf_slice(&out), expected)
                            : slice_has_prefix(expected, buf_slice(&out)));
    return rc;
}

static void any_size_survives_in_any_pieces(void **state)
{
    (void)state;
    static const size_t steps[] = {7, AGE_CHUNK_LEN, AGE_CHUNK_LEN + TAG_LEN, SIZE_MAX};
    struct age_identity id;
    age_identity_generate(&id);
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        for (size_t j = 0; j < ARRAY_LEN(steps); j++) {
            AUTO(buf_fini) struct buf plain = message(sizes[i]);
            AUTO(buf_fini) struct buf b = encrypted(&id.recipient, 1, buf_slice(&plain), steps[j]);
            assert_int_equal(decrypt(&id, buf_slice(&b), steps[j], buf_slice(&plain)), RC_OK);
        }
    }
}

static void only_the_recipients_can_decrypt(void **state)
{
    (void)state;
    const struct slice plain = SLICE_LIT("secret");
    struct age_identity ids[AGE_RECIPIENTS_MAX + 1];
    struct age_recipient to[ARRAY_LEN(ids)];
    for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
        age_identity_generate(&ids[i]);
        to[i] = ids[i].recipient;
    }
    AUTO(buf_fini) struct buf b = encrypted(to, AGE_RECIPIENTS_MAX, plain, SIZE_MAX);
    for (size_t i = 0; i < ARRAY_LEN(ids); i++)
        assert_int_equal(decrypt(&ids[i], buf_slice(&b), SIZE_MAX, plain),
                         i < AGE_RECIPIENTS_MAX ? RC_OK : RC_FOREIGN);
}

static void truncation_and_changes_at_every_byte_are_detected(void **state)
{
    (void)state;
    const struct slice plain = SLICE_LIT("secret");
    struct age_identity id;
    age_identity_generate(&id);
    AUTO(buf_fini) struct buf b = encrypted(&id.recipient, 1, plain, SIZE_MAX);
    for (size_t i = 0; i < b.n; i++) {
        assert_int_equal(decrypt(&id, slice_of(b.p, i), SIZE_MAX, plain), RC_CORRUPT);
        b.p[i] ^= 1;
        assert_int_not_equal(decrypt(&id, buf_slice(&b), SIZE_MAX, plain), RC_OK);
        b.p[i] ^= 1;
    }
    buf_append_u8(&b, 0);
    assert_int_equal(decrypt(&id, buf_slice(&b), SIZE_MAX, plain), RC_CORRUPT);
}

static void a_missing_chunk_is_detected(void **state)
{
    (void)state;
    const size_t chunk = AGE_CHUNK_LEN + TAG_LEN;
    struct age_identity id;
    age_identity_generate(&id);
    AUTO(buf_fini) struct buf plain = message(3 * (size_t)AGE_CHUNK_LEN);
    AUTO(buf_fini) struct buf b = encrypted(&id.recipient, 1, buf_slice(&plain), SIZE_MAX);
    const struct slice shorter = slice_of(b.p, b.n - chunk);
    assert_int_equal(decrypt(&id, shorter, SIZE_MAX, buf_slice(&plain)), RC_CORRUPT);
    memcpy(b.p + b.n - 2 * chunk, b.p + b.n - chunk, chunk); /* now the middle one is missing */
    assert_int_equal(decrypt(&id, shorter, SIZE_MAX, buf_slice(&plain)), RC_CORRUPT);
}

static void an_endless_header_is_rejected(void **state)
{
    (void)state;
    AUTO(buf_fini) struct buf b = {0};
    struct err err = {0};
    buf_append_str(&b, "age-encryption.org/v1\n");
    memset(buf_extend(&b, AGE_HEADER_MAX), 'a', AGE_HEADER_MAX);
    struct age_reader *r = age_reader_new(NULL, 0, (struct seal_sink){append, NULL});
    assert_int_equal(age_reader_add(r, buf_slice(&b), &err), RC_CORRUPT);
    assert_non_null(strstr(err.text, "longer than"));
    age_reader_free(r);
}

/* Run a shell command, and append the name of a file with the input. */
static struct buf filter(const char *command, struct slice in)
{
    char path[] = "/tmp/moat-age-XXXXXX";
    struct buf out = {0};
    int fd = mkstemp(path);
    assert_true(fd >= 0 && (in.n == 0 || write(fd, in.p, in.n) == (ssize_t)in.n));
    close(fd);
    AUTO(mem_free_at) char *line = mem_printf("%s %s", command, path);
    FILE *p = popen(line, "r");
    assert_non_null(p);
    for (int c; (c = getc(p)) != EOF;)
        buf_append_u8(&out, (uint8_t)c);
    int status = pclose(p);
    unlink(path);
    assert_int_equal(status, 0);
    return out;
}

static void the_program_age_reads_and_writes_the_same_format(void **state)
{
    (void)state;
    /* A stanza for an SSH key comes first, and must be skipped. */
    static const char ssh_key[] =
        "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEILuVcIPAXqbsYxHHMZ3cqnroJvJ7Q+KuyAVJVZYDwN";
    char text[AGE_IDENTITY_TEXT_MAX];
    struct age_identity id;
    if (access("/usr/bin/age", X_OK) != 0)
        skip(); /* age is not installed */
    age_identity_generate(&id);
    AUTO(mem_free_at)
    char *reads = mem_printf("echo %s | age -d -i -", age_identity_text(&id, text));
    AUTO(mem_free_at)
    char *writes =
        mem_printf("age -r '%s' -r %s", ssh_key, age_recipient_text(&id.recipient, text));
    for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
        AUTO(buf_fini) struct buf plain = message(sizes[i]);
        AUTO(buf_fini) struct buf ours = encrypted(&id.recipient, 1, buf_slice(&plain), SIZE_MAX);
        AUTO(buf_fini) struct buf read = filter(reads, buf_slice(&ours));
        assert_true(slice_eq(buf_slice(&read), buf_slice(&plain)));
        AUTO(buf_fini) struct buf theirs = filter(writes, buf_slice(&plain));
        assert_int_equal(decrypt(&id, buf_slice(&theirs), SIZE_MAX, buf_slice(&plain)), RC_OK);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_size_survives_in_any_pieces),
        cmocka_unit_test(only_the_recipients_can_decrypt),
        cmocka_unit_test(truncation_and_changes_at_every_byte_are_detected),
        cmocka_unit_test(a_missing_chunk_is_detected),
        cmocka_unit_test(an_endless_header_is_rejected),
        cmocka_unit_test(the_program_age_reads_and_writes_the_same_format),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
