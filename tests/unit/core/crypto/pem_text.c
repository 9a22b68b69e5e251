/* Every block of a PEM text is returned, or a flaw names the line at which one was lost. */
#include "core/crypto/pem_text.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define B     "-----BEGIN CERTIFICATE-----"
#define E     "-----END CERTIFICATE-----"
#define BLOCK B "\nYWJj\n" E "\n" /* "abc" */
#define BOM   "\xef\xbb\xbf"

/* Returns the number of blocks that contain "abc". */
static unsigned scan(struct slice text, struct pem_text_flaws *flaws)
{
    AUTO(pem_text_fini) struct pem_text t = {.rest = text};
    unsigned n = 0;
    for (struct pem_text_block b; pem_text_find(&t, "CERTIFICATE", &b);)
        n += slice_eq(b.der, SLICE_LIT("abc"));
    *flaws = t.flaws;
    return n;
}

static void harmless_forms_are_read_whole(void **state)
{
    static const struct {
        const char *text;
        unsigned blocks;
        unsigned flaws;
    } cases[] = {
        {BLOCK BLOCK, 2, 0},
        {BLOCK "    " B "\n    YWJj\n    " E, 2, FLAW_INDENTED},
        {BLOCK "\xc2\xa0" B "\xc2\xa0\n\xc2\xa0YWJj\n" E, 2, FLAW_INDENTED},
        {BOM BLOCK BOM BLOCK, 2, FLAW_BOM},
        {B "\r\nYWJj\r\n" E "\r\n", 1, FLAW_CRLF},
        {B "\rYWJj\r" E "\r", 1, 0},
        {B " \n\nYW\n\nJj \n" E "\t\n\x1a", 1, 0},
        {"Bag Attributes\n----- BEGIN of our CAs -----\n" BLOCK, 1, 0},
        {B "\nComment: ours\n\nYWJj\n" E, 1, 0},
        {"# " B "\n# YWJj\n# " E "\n" BLOCK, 1, 0},
        {"#" B "\nYWJj\n" E "\n" BLOCK, 1, 0},
        {BLOCK "the end", 1, FLAW_TRAILING},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct pem_text_flaws f;
        unsigned n = scan(slice_str(cases[i].text), &f);
        if (n != cases[i].blocks || f.bits != cases[i].flaws || pem_text_unreadable_line(&f))
            fail_msg("case %zu: %u blocks, flaws %#x", i, n, f.bits);
    }
}

static void a_lost_block_is_reported_with_its_line(void **state)
{
    static const struct {
        struct slice text;
        enum pem_text_flaw flaw;
        unsigned line;
    } cases[] = {
        {SLICE_INIT(B "\nYWJj\n" E BLOCK), FLAW_JOINED, 3},
        {SLICE_INIT(BLOCK B "\nYWJj\n" BLOCK), FLAW_CUT, 4},
        {SLICE_INIT(BLOCK B "\nY!Jj\n" E), FLAW_DAMAGED, 4},
        {SLICE_INIT(BLOCK B "\nYWJj\n-----END X509 CRL-----"), FLAW_DAMAGED, 4},
        {SLICE_INIT(BLOCK "YWJj\n" E), FLAW_NO_BEGIN, 5},
        {SLICE_INIT(BLOCK "----BEGIN CERTIFICATE-----\nYWJj\n" E), FLAW_NO_BEGIN, 4},
        {SLICE_INIT(BLOCK "\xe2\x80\x94"
                          "BEGIN CERTIFICATE\xe2\x80\x94\n"),
         FLAW_NO_BEGIN, 4},
        {SLICE_INIT(BLOCK "> " B "\n> YWJj\n> " E), FLAW_NO_BEGIN, 4},
        {SLICE_INIT(BLOCK B " YWJj " E), FLAW_ONE_LINE, 4},
        {SLICE_INIT(BLOCK "\"" B "\\nYWJj\\n" E "\\n\""), FLAW_ONE_LINE, 4},
        {SLICE_INIT(BLOCK "ca.crt: LS0tLS1CRUdJTiBDRVJU"), FLAW_BASE64, 4},
        {SLICE_INIT(BLOCK "-\0-\0-\0-\0-\0B\0"), FLAW_UTF16, 4},
        {SLICE_INIT(BLOCK "\x30\x82\x01"), FLAW_DER, 4},
    };
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct pem_text_flaws f;
        (void)scan(cases[i].text, &f);
        if (pem_text_line_of(&f, cases[i].flaw) != cases[i].line ||
            pem_text_unreadable_line(&f) != cases[i].line)
            fail_msg("case %zu: flaws %#x from line %u", i, f.bits, pem_text_unreadable_line(&f));
    }
}

/* Five dashes alone may be a ruler. */
static void a_cut_in_the_second_block_is_noticed_at_each_byte(void **state)
{
    static const char text[] = BLOCK BLOCK;
    (void)state;
    for (size_t n = strlen(BLOCK "-----B"); n < strlen(text) - 1; n++) {
        struct pem_text_flaws f;
        assert_int_equal(scan(slice_of(text, n), &f), 1);
        assert_int_equal(pem_text_unreadable_line(&f), 4);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(harmless_forms_are_read_whole),
        cmocka_unit_test(a_lost_block_is_reported_with_its_line),
        cmocka_unit_test(a_cut_in_the_second_block_is_noticed_at_each_byte),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
