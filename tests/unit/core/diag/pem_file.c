/* Whatever a file holds, it is told what that is and what is wrong with its form. */
#include "core/diag/pem_file.h"

#include "../../pki/doctor/lab.h"
#include "core/base/buf.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static unsigned parse(struct slice text, struct pem_file *f)
{
    *f = (struct pem_file){.path = "file"};
    pem_file_parse(f, text);
    return f->flaws.bits;
}

static char *make(void)
{
    EVP_PKEY *pkey;
    X509 *x = lab_certificate("a", NULL, &pkey);
    char *pem = lab_pem(x, pkey);
    X509_free(x);
    EVP_PKEY_free(pkey);
    return pem;
}

/* How many blocks end before n, and whether anything but blanks follows the last one. */
static unsigned count_blocks(const char *pem, size_t n, bool *more)
{
    static const char *const ends[] = {"-----END CERTIFICATE-----", "-----END PRIVATE KEY-----"};
    unsigned count = 0;
    size_t last = 0;
    for (unsigned i = 0; i < 2; i++) {
        size_t end = (size_t)(strstr(pem, ends[i]) - pem) + strlen(ends[i]);
        if (end <= n) {
            count++;
            last = end;
        }
    }
    *more = n > last + 1;
    return count;
}

static void a_cut_is_noticed_at_each_byte(void **state)
{
    (void)state;
    struct pem_file f;
    char *pem = make();
    size_t begun = strlen("-----BEGIN ");
    for (size_t n = 0; n <= strlen(pem); n++) {
        bool more;
        unsigned wanted = count_blocks(pem, n, &more);
        unsigned flaws = parse(slice_of(pem, n), &f);
        assert_int_equal((unsigned)sk_X509_num(f.certs) + (f.key != NULL), wanted);
        if (n >= begun)
            assert_int_equal(flaws != 0, more);
        pem_file_fini(&f);
    }
    free(pem);
}

static void other_forms_are_recognised(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        unsigned flaws;
        enum file_kind kind; /* of which there is one; FILE_KIND_COUNT: nothing */
    } cases[] = {
        {"", 0, FILE_KIND_COUNT},
        {"hello\r\n", FLAW_CRLF, FILE_KIND_COUNT},
        {"\xff\xfe-", FLAW_UTF16, FILE_KIND_COUNT},
        {"\xef\xbb\xbf", FLAW_BOM, FILE_KIND_COUNT},
        {"0x30 is no sequence", 0, FILE_KIND_COUNT},
        {"-----BEGIN EC PARAMETERS-----\nBgg=\n-----END EC PARAMETERS-----\n", 0, FILE_OTHER},
        {"-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n", FLAW_DAMAGED, FILE_CRL},
        {"-----BEGIN CERTIFICATE REQUEST-----\n-----END CERTIFICATE REQUEST-----", 0, FILE_REQUEST},
        {"-----BEGIN ENCRYPTED PRIVATE KEY-----\n-----END ENCRYPTED PRIVATE KEY-----",
         FLAW_ENCRYPTED, FILE_KEY},
        {"-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n-----END RSA PRIVATE KEY-----\n",
         FLAW_ENCRYPTED, FILE_KEY},
        {"-----BEGIN PKCS7-----\n-----END PKCS7----- ", 0, FILE_PKCS7},
        {"-----BEGIN PUBLIC KEY-----\n-----END PUBLIC KEY-----\nmore", FLAW_TRAILING,
         FILE_PUBLIC_KEY},
        {"-----BEGIN ", FLAW_CUT, FILE_OTHER},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct pem_file f;
        unsigned flaws = parse(slice_str(cases[i].text), &f);
        for (enum file_kind kind = 0; kind < FILE_KIND_COUNT; kind++)
            if (f.count[kind] != (kind == cases[i].kind) || flaws != cases[i].flaws)
                fail_msg("%s: flaws %u, %u of kind %d", cases[i].text, flaws, f.count[kind],
                         (int)kind);
        pem_file_fini(&f);
    }
}

static void files_are_read(void **state)
{
    (void)state;
    char path[] = "/tmp/moat-doctor-XXXXXX";
    char *pem = make();
    struct pem_file f;
    int fd = mkstemp(path);
    assert_int_equal(write(fd, pem, strlen(pem)), strlen(pem));
    pem_file_read(&f, path, ROLE_KEY);
    assert_int_equal(f.error, 0);
    assert_int_equal(f.mode, 0600);
    assert_int_equal(f.owner, geteuid());
    assert_int_equal(f.size, strlen(pem));
    assert_non_null(f.key);
    pem_file_fini(&f);
    assert_int_equal(ftruncate(fd, PEM_FILE_BYTES_MAX + 1), 0);
    pem_file_read(&f, path, ROLE_KEY);
    assert_int_equal(f.error, EFBIG);
    pem_file_fini(&f);
    close(fd);
    unlink(path);
    pem_file_read(&f, path, ROLE_KEY);
    assert_int_equal(f.error, ENOENT);
    pem_file_fini(&f);
    free(pem);
}

/* Each byte is looked at a few times, however often blocks begin: else this takes minutes. */
static void many_beginnings_take_no_longer(void **state)
{
    (void)state;
    static const struct slice begin = SLICE_INIT("-----BEGIN X-----\n");
    static const struct slice end = SLICE_INIT("-----END X-----\n");
    struct buf text = {0};
    struct pem_file f;
    while (text.n < (256u << 10))
        buf_append_slice(&text, begin);
    assert_int_equal(parse(buf_slice(&text), &f), FLAW_CUT);
    assert_int_equal(f.count[FILE_OTHER], text.n / begin.n);
    pem_file_fini(&f);
    buf_append_slice(&text, end);
    assert_int_equal(parse(buf_slice(&text), &f), FLAW_CUT);
    assert_int_equal(f.count[FILE_OTHER], text.n / begin.n);
    pem_file_fini(&f);
    buf_fini(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cut_is_noticed_at_each_byte),
        cmocka_unit_test(other_forms_are_recognised),
        cmocka_unit_test(files_are_read),
        cmocka_unit_test(many_beginnings_take_no_longer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
