#include "backup/s3/settings.h"

#include "backup/s3/profile.h"
#include "backup/s3/sigv4.h"
#include "core/base/mem.h"
#include "core/base/text.h"

#include "core/base/value.h"
#include "core/env/env.h"

#include <stdio.h>

/* The places where one setting can be, in the order of precedence. Each may be NULL. */
struct places {
    const char *flag;
    const char *variables[2];
    const char *profile_key;
};

struct setting {
    struct slice value; /* empty if the setting is not given */
    const char *source;
};

static struct setting find(const char *flag_value, struct places at, const struct s3_profile *p)
{
    struct setting s = {text_trim(slice_str(flag_value ? flag_value : "")), at.flag};
    for (size_t i = 0; s.value.n == 0 && i < ARRAY_LEN(at.variables) && at.variables[i]; i++)
        s = (struct setting){s3_environment(at.variables[i]), at.variables[i]};
    if (s.value.n == 0 && at.profile_key)
        s = (struct setting){s3_profile_get(p, at.profile_key), at.profile_key};
    return s;
}

static enum rc copy_setting(struct setting s, const char *fallback, char *out, size_t size,
                            struct err *err)
{
    struct slice value = s.value.n > 0 ? s.value : slice_str(fallback);
    if (value.n >= size)
        return err_set(err, RC_INVALID, "%s is longer than %zu bytes", s.source, size - 1);
    snprintf(out, size, "%.*s", (int)value.n, (const char *)value.p);
    return RC_OK;
}

/* Consoles show the URL of a bucket, and users paste that as the endpoint. */
static enum rc remove_bucket_from_endpoint(struct s3_settings *s, const char *source,
                                           struct err *err)
{
    struct s3_endpoint *e = &s->endpoint;
    AUTO(mem_free_at) char *start = mem_printf("%s.s3", s->bucket);
    size_t n = strlen(s->bucket) + 1;
    if (s3_endpoint_is_aws(e) && slice_has_prefix(slice_str(e->host), slice_str(start)))
        memmove(e->host, e->host + n, strlen(e->host + n) + 1);
    if (!e->path[0] || strcmp(e->path + 1, s->bucket) != 0)
        return RC_OK;
    AUTO(mem_free_at) char *origin = s3_endpoint_origin(e);
    return err_set(err, RC_INVALID, "%s must not end with the bucket's name; use --s3-endpoint %s",
                   source, origin);
}

static enum rc resolve_endpoint(const struct s3_options *opt, const struct s3_profile *p,
                                struct s3_settings *s, struct err *err)
{
    static const struct places places = {
        "--s3-endpoint", {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}, "endpoint_url"};
    struct setting url = find(opt->endpoint, places, p);
    struct err why = {0};
    s->endpoint_given = url.value.n > 0;
    if (!s->endpoint_given)
        return RC_OK;
    if (s3_endpoint_parse(url.value, &s->endpoint, &why) != RC_OK)
        return err_set(err, RC_INVALID, "%s is invalid: %s; expected https://HOST[:PORT]",
                       url.source, why.text);
    return remove_bucket_from_endpoint(s, url.source, err);
}

static enum rc resolve_region(const struct s3_options *opt, const struct s3_profile *p,
                              struct s3_settings *s, struct err *err)
{
    static const struct places places = {
        "--s3-region", {"AWS_REGION", "AWS_DEFAULT_REGION"}, "region"};
    char quoted[TEXT_QUOTED_MAX];
    struct setting region = find(opt->region, places, p);
    if (region.value.n == 0)
        region = (struct setting){s3_endpoint_region(&s->endpoint), "the endpoint's region"};
    s->region_given = region.value.n > 0;
    if (s->region_given && !s3_region_is_valid(region.value))
        return err_set(err, RC_INVALID, "%s is invalid: %s is not a region such as eu-west-1",
                       region.source, text_quote(region.value, quoted));
    return copy_setting(region, "us-east-1", s->region, sizeof(s->region), err);
}

/* Other servers than AWS need DNS and certificates for virtual hosts, and often have neither. */
static enum s3_addressing addressing_of(const struct s3_options *opt, const struct s3_profile *p,
                                        const struct s3_endpoint *e)
{
    struct slice style = s3_profile_get(p, "addressing_style");
    if (opt->path_style || slice_is(style, "path"))
        return S3_PATH_ONLY;
    return slice_is(style, "virtual") || s3_endpoint_is_aws(e) ? S3_VIRTUAL_HOST : S3_PATH_FIRST;
}

static enum rc resolve_limits(const struct s3_profile *p, struct s3_settings *s, struct err *err)
{
    struct setting attempts =
        find(NULL, (struct places){NULL, {"AWS_MAX_ATTEMPTS"}, "max_attempts"}, p);
    uint64_t count = 0;
    if (attempts.value.n > 0 &&
        (value_digits(attempts.value, 10, UINT32_MAX, &count) != RC_OK || count == 0))
        return err_set(err, RC_INVALID, "%s must be a number greater than 0", attempts.source);
    s->attempts_max = (uint32_t)count;

    struct slice timeout = s3_environment("MOAT_S3_TIMEOUT");
    int64_t ns = (int64_t)S3_TIMEOUT_MS * NS_PER_MS;
    if (timeout.n > 0 && (value_duration(timeout, &ns, NULL) != RC_OK || ns < (int64_t)NS_PER_MS ||
                          ns > (int64_t)S3_TIMEOUT_MS_MAX * (int64_t)NS_PER_MS))
        return err_set(err, RC_INVALID,
                       "MOAT_S3_TIMEOUT must be a duration of at most 1h, such as 60s");
    s->timeout_ms = (uint32_t)((uint64_t)ns / NS_PER_MS);
    return RC_OK;
}

static enum rc resolve_encryption(const struct s3_options *opt, struct s3_settings *s,
                                  struct err *err)
{
    struct setting sse = find(opt->sse, (struct places){"--s3-sse"}, NULL);
    struct setting key = find(opt->sse_kms_key_id, (struct places){"--s3-sse-kms-key-id"}, NULL);
    bool kms = slice_is(sse.value, "aws:kms");
    if (sse.value.n > 0 && !kms && !slice_is(sse.value, "AES256"))
        return err_set(err, RC_INVALID, "--s3-sse must be AES256 or aws:kms");
    if (key.value.n > 0 && !kms)
        return err_set(err, RC_INVALID, "--s3-sse-kms-key-id needs --s3-sse aws:kms");
    if (!sigv4_fits_header(key.value))
        return err_set(err, RC_INVALID, "--s3-sse-kms-key-id must be a key's ID, alias or ARN");
    enum rc rc = copy_setting(sse, "", s->sse, sizeof(s->sse), err);
    return rc == RC_OK ? copy_setting(key, "", s->sse_kms_key_id, sizeof(s->sse_kms_key_id), err)
                       : rc;
}

enum rc s3_settings_resolve(const struct s3_options *opt, struct s3_settings *out, struct err *err)
{
    static const struct places profile = {"--s3-profile", {"AWS_PROFILE", "AWS_DEFAULT_PROFILE"}};
    static const struct places cacert = {"--s3-cacert", {"AWS_CA_BUNDLE"}, "ca_bundle"};
    struct s3_settings s = {0};
    AUTO(s3_profile_fini) struct s3_profile p = {0};
    snprintf(s.bucket, sizeof(s.bucket), "%s", opt->bucket);
    enum rc rc =
        copy_setting(find(opt->profile, profile, &p), "default", s.profile, sizeof(s.profile), err);
    if (rc != RC_OK)
        return rc;
    s3_profile_load(s.profile, &p);
    rc = resolve_endpoint(opt, &p, &s, err);
    if (rc == RC_OK)
        rc = resolve_region(opt, &p, &s, err);
    if (rc == RC_OK)
        rc = copy_setting(find(opt->cacert, cacert, &p), "", s.cacert, sizeof(s.cacert), err);
    if (rc == RC_OK)
        rc = resolve_limits(&p, &s, err);
    if (rc == RC_OK)
        rc = resolve_encryption(opt, &s, err);
    if (rc != RC_OK)
        return rc;
    if (!s.endpoint_given)
        s3_endpoint_of_aws(s.region, &s.endpoint);
    s.addressing = addressing_of(opt, &p, &s.endpoint);
    *out = s;
    return RC_OK;
}
