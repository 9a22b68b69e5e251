#include "backup/s3/profile.h"

#include "core/base/mem.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/cli/environment.h"
#include "core/os/account.h"
#include "core/os/atomic_file.h"
#include "core/text/encoding.h"

#include <stdlib.h>
#include <unistd.h>

struct slice s3_environment(const char *name)
{
    const char *value = environment_get(name);
    return text_trim(slice_str(value ? value : ""));
}

static char *path_in_home(struct slice relative)
{
    AUTO(os_account_fini) struct os_account own = {0};
    const char *home = environment_get("HOME");
    if ((!home || !*home) && os_account_find_uid(geteuid(), &own, NULL) == RC_OK)
        home = own.home;
    return mem_printf("%s/%.*s", home ? home : "", (int)relative.n, (const char *)relative.p);
}

/* Returns the path, which the caller frees. */
static char *read_file(const char *variable, const char *usual, struct buf *out, struct err *err)
{
    struct slice given = s3_environment(variable);
    struct slice name = given.n > 0 ? given : slice_str(usual);
    char *path = slice_has_prefix(name, SLICE_LIT("~/"))
                     ? path_in_home(slice_skip(name, 2))
                     : mem_printf("%.*s", (int)name.n, (const char *)name.p);
    struct err why = {0};
    AUTO(secret_buf_fini) struct buf bytes = {0};
    enum rc rc = atomic_file_read(path, &bytes, &why);
    if (rc == RC_OK)
        encoding_normalize(buf_slice(&bytes), out);
    if (rc != RC_OK && (rc != RC_NOT_FOUND || given.n > 0))
        err_set(err, rc, "%s", why.text);
    else if (slice_has_byte(buf_slice(out), 0))
        err_set(err, RC_MALFORMED, "%s is not UTF-8 text", path);
    return path;
}

void s3_profile_load(const char *name, struct s3_profile *out)
{
    *out = (struct s3_profile){.name = mem_strdup(name)};
    out->credentials_path = read_file("AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials",
                                      &out->credentials, &out->unreadable);
    free(read_file("AWS_CONFIG_FILE", "~/.aws/config", &out->config, &out->unreadable));
}

void s3_profile_fini(struct s3_profile *p)
{
    free(p->name);
    free(p->credentials_path);
    secret_buf_fini(&p->credentials);
    secret_buf_fini(&p->config);
    *p = (struct s3_profile){0};
}

/* AWS requires "[profile NAME]" in one file and "[NAME]" in the other. Both are accepted here. */
static bool is_header_of(struct slice line, const char *profile)
{
    struct slice name = text_trim_blanks(slice_before(slice_skip(line, 1), ']'));
    if (slice_has_prefix(name, SLICE_LIT("profile ")))
        name = slice_skip(name, strlen("profile "));
    return slice_is(text_trim(name), profile);
}

/* A comment after a value begins with a blank and "#" or ";". */
static struct slice without_comment(struct slice value)
{
    for (size_t i = 1; i < value.n; i++)
        if ((value.p[i] == '#' || value.p[i] == ';') &&
            (value.p[i - 1] == ' ' || value.p[i - 1] == '\t'))
            return slice_of(value.p, i);
    return value;
}

/* Return the last value of key in the profile, or, if key is NULL, the profile's header. */
static struct slice find(struct slice text, const char *profile, const char *key)
{
    struct slice found = {0};
    bool inside = false;
    while (text.n > 0) {
        struct slice line = text_trim_blanks(slice_take_until(&text, '\n'));
        if (slice_has_prefix(line, SLICE_LIT("["))) {
            inside = is_header_of(line, profile);
            if (inside && !key)
                return line;
        } else if (inside &&
                   slice_eq_fold(text_trim_blanks(slice_take_until(&line, '=')), slice_str(key))) {
            /* Quotation marks and ";" in a command are for the shell. */
            bool command = strcmp(key, "credential_process") == 0;
            found = command ? text_trim_blanks(line) : text_trim(without_comment(line));
        }
    }
    return found;
}

struct slice s3_profile_get(const struct s3_profile *p, const char *key)
{
    struct slice value = find(buf_slice(&p->credentials), p->name, key);
    return value.n > 0 ? value : find(buf_slice(&p->config), p->name, key);
}

bool s3_profile_exists(const struct s3_profile *p)
{
    return s3_profile_get(p, NULL).n > 0;
}
