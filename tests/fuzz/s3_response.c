/* fuzz: backup/s3 */
/* Any bytes as a document from an S3 server, a redirect's location, the output of a credential
 * command, or one of AWS's shared files. */
#include "backup/s3/credentials.h"
#include "backup/s3/profile.h"
#include "backup/s3/xml.h"
#include "core/base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct slice bytes = slice_of(data, size);
    struct s3_error error;
    bool is_error = s3_error_parse(bytes, &error);
    must(is_error == (error.code[0] != '\0'));

    AUTO(s3_page_fini) struct s3_page page;
    if (s3_page_parse(bytes, &page)) {
        must(!is_error);
        for (size_t i = 0; i < page.count; i++)
            must(strlen(page.objects[i].key) > 0);
    }

    struct s3_endpoint endpoint;
    if (s3_endpoint_parse(bytes, &endpoint, NULL) == RC_OK) {
        s3_endpoint_move(&endpoint, "eu-west-1");
        must(!strpbrk(endpoint.host, " \r\n/@") && !strpbrk(endpoint.path, " \r\n?"));
    }

    AUTO(s3_credentials_fini) struct s3_credentials credentials = {0};
    struct err err = {0};
    must((s3_credentials_parse(bytes, &credentials, &err) == RC_OK) == !err.text[0]);

    char name[] = "default";
    struct s3_profile profile = {.name = name};
    buf_append_slice(&profile.config, bytes);
    must(s3_profile_get(&profile, "region").n == 0 || s3_profile_exists(&profile));
    buf_fini(&profile.config);
    return 0;
}
