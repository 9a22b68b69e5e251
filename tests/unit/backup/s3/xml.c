/* The XML documents of S3. */
#include "backup/s3/xml.h"

#include "home.h"

static const char listing[] =
    "\n<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
    "<ListBucketResult xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">"
    "<IsTruncated>true</IsTruncated><NextContinuationToken>a+/&amp;=</NextContinuationToken>"
    "<Contents><Key>a+b%2Bc</Key><LastModified>2009-10-12T17:50:30.000Z</LastModified>"
    "<Size>434234</Size><Owner><Key>other</Key></Owner></Contents>"
    "<Contents><Size>0</Size><Key>a%00b</Key></Contents>"
    "<EncodingType>url</EncodingType></ListBucketResult>";

static void a_page_has_its_decoded_keys_and_its_token(void **state)
{
    AUTO(s3_page_fini) struct s3_page page;
    (void)state;
    assert_true(s3_page_parse(SLICE_LIT(listing), &page));
    assert_true(page.truncated);
    assert_string_equal(page.next_token, "a+/&=");
    assert_int_equal(page.count, 2);
    assert_string_equal(page.objects[0].key, "a b+c");
    assert_int_equal(page.objects[0].size, 434234);
    assert_int_equal(page.objects[0].modified_s, 1255369830);
    assert_string_equal(page.objects[1].key, "a%00b");
}

static void keys_are_not_decoded_if_the_server_did_not_encode_them(void **state)
{
    AUTO(s3_page_fini) struct s3_page page;
    (void)state;
    assert_true(s3_page_parse(SLICE_LIT("<ListBucketResult><Contents><Key>a+%41&lt;</Key>"
                                        "<Size>1</Size></Contents></ListBucketResult>"),
                              &page));
    assert_false(page.truncated);
    assert_string_equal(page.objects[0].key, "a+%41<");
}

static void expect_no_page(struct slice xml)
{
    AUTO(s3_page_fini) struct s3_page page;
    assert_false(s3_page_parse(xml, &page));
}

static void a_cut_or_foreign_document_is_not_a_shorter_listing(void **state)
{
    (void)state;
    for (size_t n = 0; n < strlen(listing); n++)
        expect_no_page(slice_of(listing, n));
    expect_no_page(SLICE_LIT("<html/>"));
    expect_no_page(SLICE_LIT("<ListAllMyBucketsResult/>"));
    expect_no_page(SLICE_LIT("<!DOCTYPE a [<!ENTITY b 'c'>]><ListBucketResult/>"));
    expect_no_page(SLICE_LIT("<ListBucketResult><IsTruncated>?</IsTruncated></ListBucketResult>"));
    expect_no_page(
        SLICE_LIT("<ListBucketResult><Contents><Key>a</Key></Contents></ListBucketResult>"));
}

static void an_error_has_its_code_region_and_time(void **state)
{
    static const char xml[] = "<Error><Code>A</Code><Message>b &amp; c</Message><Region>d</Region>"
                              "<ServerTime>1970-01-01T00:01:00Z</ServerTime></Error>";
    struct s3_error e;
    (void)state;
    assert_true(s3_error_parse(SLICE_LIT(xml), &e));
    assert_string_equal(e.code, "A");
    assert_string_equal(e.message, "b & c");
    assert_string_equal(e.region, "d");
    assert_int_equal(e.server_time_s, 60);
    for (size_t n = 0; n < strlen(xml); n++)
        assert_true(!s3_error_parse(slice_of(xml, n), &e) && !e.code[0]);
    assert_false(s3_error_parse(SLICE_LIT(listing), &e));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_page_has_its_decoded_keys_and_its_token),
        cmocka_unit_test(keys_are_not_decoded_if_the_server_did_not_encode_them),
        cmocka_unit_test(a_cut_or_foreign_document_is_not_a_shorter_listing),
        cmocka_unit_test(an_error_has_its_code_region_and_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
