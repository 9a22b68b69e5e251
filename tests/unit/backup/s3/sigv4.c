/* The four examples in "Signature Calculations for the Authorization Header: Transferring Payload
 * in a Single Chunk" of the Amazon S3 API Reference. */
#include "backup/s3/sigv4.h"

#include "core/base/mem.h"

#include "home.h"

#define KEY_ID     "AKIAIOSFODNN7EXAMPLE"
#define SECRET_KEY "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
#define EXAMPLE_S  1369353600 /* 24 May 2013 */

struct example {
    const char *method;
    const char *path;
    const char *parameters[2][2];
    const char *headers[6][2]; /* the values of x-amz-content-sha256 and x-amz-date are computed */
    const char *body;
    const char *signed_headers;
    const char *signature;
};

#define HOST "host", "examplebucket.s3.amazonaws.com"

static const struct example examples[] = {
    {"GET",
     "/test.txt",
     {{0}},
     {{HOST}, {"range", "bytes=0-9"}, {"x-amz-content-sha256"}, {"x-amz-date"}},
     "",
     "host;range;x-amz-content-sha256;x-amz-date",
     "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"},
    {"PUT",
     "/test$file.text",
     {{0}},
     {{"date", "Fri, 24 May 2013 00:00:00 GMT"},
      {HOST},
      {"x-amz-content-sha256"},
      {"x-amz-date"},
      {"x-amz-storage-class", "REDUCED_REDUNDANCY"}},
     "Welcome to Amazon S3.",
     "date;host;x-amz-content-sha256;x-amz-date;x-amz-storage-class",
     "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"},
    {"GET",
     "/",
     {{"lifecycle", ""}},
     {{HOST}, {"x-amz-content-sha256"}, {"x-amz-date"}},
     "",
     "host;x-amz-content-sha256;x-amz-date",
     "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"},
    {"GET",
     "/",
     {{"max-keys", "2"}, {"prefix", "J"}},
     {{HOST}, {"x-amz-content-sha256"}, {"x-amz-date"}},
     "",
     "host;x-amz-content-sha256;x-amz-date",
     "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"},
};

static void check_example(const struct example *e)
{
    AUTO(buf_fini) struct buf path = {0};
    AUTO(buf_fini) struct buf query = {0};
    AUTO(buf_fini) struct buf got = {0};
    struct http_header headers[ARRAY_LEN(e->headers)];
    char hash[SIGV4_HASH_SIZE];
    char time[SIGV4_TIME_SIZE];
    size_t n = 0;
    sigv4_hash(slice_str(e->body), hash);
    sigv4_time(EXAMPLE_S, time);
    sigv4_append_path(&path, e->path);
    for (size_t i = 0; i < ARRAY_LEN(e->parameters) && e->parameters[i][0]; i++)
        sigv4_append_parameter(&query, e->parameters[i][0], e->parameters[i][1]);
    for (; e->headers[n][0]; n++) {
        const char *computed = strcmp(e->headers[n][0], "x-amz-date") == 0 ? time : hash;
        headers[n] = (struct http_header){
            slice_str(e->headers[n][0]), slice_str(e->headers[n][1] ? e->headers[n][1] : computed)};
    }
    const struct sigv4_request r = {e->method, buf_slice(&path), buf_slice(&query), headers,
                                    n,         "us-east-1"};
    sigv4_sign(&r, SLICE_LIT(KEY_ID), SLICE_LIT(SECRET_KEY), &got);
    buf_append_u8(&got, 0);
    AUTO(mem_free_at)
    char *expected = mem_printf("AWS4-HMAC-SHA256 Credential=" KEY_ID "/20130524/us-east-1/s3/"
                                "aws4_request, SignedHeaders=%s, Signature=%s",
                                e->signed_headers, e->signature);
    assert_string_equal((char *)got.p, expected);
}

static void the_documented_examples_have_the_documented_signatures(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(examples); i++)
        check_example(&examples[i]);
}

static void only_unreserved_characters_stay_unencoded(void **state)
{
    AUTO(buf_fini) struct buf path = {0};
    AUTO(buf_fini) struct buf query = {0};
    (void)state;
    sigv4_append_path(&path, "/aZ09-._~ +*%@[`{\xc3\xa9");
    assert_true(slice_is(buf_slice(&path), "/aZ09-._~%20%2B%2A%25%40%5B%60%7B%C3%A9"));
    sigv4_append_parameter(&query, "token", "a/+=&");
    assert_true(slice_is(buf_slice(&query), "token=a%2F%2B%3D%26"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_documented_examples_have_the_documented_signatures),
        cmocka_unit_test(only_unreserved_characters_stay_unencoded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
