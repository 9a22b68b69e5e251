#include "etcd/conf/value.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "etcd/conf/gates.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

enum rc conf_parse_choice(const char *choices, const char *text, unsigned *out)
{
    size_t n = strlen(text);
    unsigned index = 0;
    for (const char *s = choices;; index++) {
        size_t len = strcspn(s, "|");
        if (len == n && strncasecmp(s, text, n) == 0) {
            *out = index;
            return RC_OK;
        }
        if (s[len] == '\0')
            return RC_NOT_FOUND;
        s += len + 1;
    }
}

static bool strings_have(const struct conf_strings *strings, struct slice text)
{
    for (size_t i = 0; i < strings->n; i++) {
        if (slice_eq(slice_str(strings->v[i]), text))
            return true;
    }
    return false;
}

void conf_parse_strings(const char *text, struct conf_strings *out)
{
    *out = (struct conf_strings){0};
    while (*text) {
        size_t n = strcspn(text, ",");
        struct slice item = text_trim(slice_of(text, n));
        if (!strings_have(out, item)) {
            out->v = mem_realloc(out->v, (out->n + 1) * sizeof(*out->v));
            out->v[out->n++] = mem_printf("%.*s", (int)item.n, (const char *)item.p);
        }
        text += n + (text[n] == ',');
    }
}

void conf_strings_fini(struct conf_strings *strings)
{
    for (size_t i = 0; i < strings->n; i++)
        free(strings->v[i]);
    free(strings->v);
    *strings = (struct conf_strings){0};
}

char *conf_value_trim(const struct conf_flag *flag, const char *text)
{
    struct slice s = slice_str(text);
    if (flag->type != CONF_NAME && flag->type != CONF_PATH && !flag->verbatim)
        s = text_trim(s);
    return mem_printf("%.*s", (int)s.n, (const char *)s.p);
}

/* Validate a list of URLs. As in etcd, an empty value is valid and selects the default. */
static enum rc check_urls(const char *text, struct err *err)
{
    struct conf_urls urls = {0};
    if (*text == '\0')
        return RC_OK;
    enum rc rc = conf_urls_parse(slice_str(text), &urls, err);
    if (rc == RC_OK)
        conf_urls_fini(&urls);
    return rc;
}

/* Reject a path that contains an unexpanded ~ or shell variable, or a template's placeholder for a
 * missing value. */
static enum rc check_expanded(const char *path, struct err *err)
{
    static const char *const missing[] = {"<no value>", "<nil>", "null", "undefined"};
    const char *dollar = strchr(path, '$');
    for (size_t i = 0; i < ARRAY_LEN(missing); i++)
        if (strcmp(path, missing[i]) == 0 || (*missing[i] == '<' && strstr(path, missing[i])))
            return err_set(err, RC_INVALID,
                           "%s is a placeholder for a missing value: write the full path",
                           missing[i]);
    if (path[0] == '~' && (path[1] == '/' || path[1] == '\0'))
        return err_set(err, RC_INVALID, "moat does not expand ~: write the full path");
    if (dollar && dollar[1] && (strchr("{(_", dollar[1]) || isalpha((unsigned char)dollar[1])))
        return err_set(err, RC_INVALID, "moat does not expand %s: write the full path", dollar);
    return RC_OK;
}

/* Reject a value that begins with "=" or contains " #". Both are typical mistakes in an environment
 * file: a doubled equals sign, or a comment after the value, which such files do not support. */
static enum rc check_remains(const char *text, struct err *err)
{
    if (*text == '=')
        return err_set(err, RC_INVALID,
                       "the value begins with an equals sign: remove that character");
    if (strstr(text, " #"))
        return err_set(err, RC_INVALID,
                       "the value includes a trailing comment: move the comment to its own line");
    return RC_OK;
}

enum rc conf_path_check(const char *path, struct err *err)
{
    size_t n = strlen(path);
    enum rc rc = text_check(slice_str(path), err);
    if (rc != RC_OK || access(path, F_OK) == 0)
        return rc;
    rc = check_remains(path, err);
    if (rc == RC_OK && n > 0 && strchr(",;", path[n - 1]))
        rc = err_set(err, RC_INVALID, "the value ends with %c: remove that character", path[n - 1]);
    return rc == RC_OK ? check_expanded(path, err) : rc;
}

/* Reject a path or member name with invisible or stray characters, because the server would start
 * with an empty database in the wrong directory. If a directory with the faulty name already
 * exists, the error message tells the user to rename that directory too. */
static enum rc check_data_location(const struct conf_flag *flag, const char *text, struct err *err)
{
    struct err why = {0};
    enum rc rc =
        flag->type == CONF_PATH ? conf_path_check(text, &why) : text_check(slice_str(text), &why);
    if (rc == RC_OK && flag->type == CONF_NAME)
        rc = check_remains(text, &why);
    if (rc == RC_OK)
        return RC_OK;
    AUTO(mem_free_at) char *path = mem_printf("%s%s", text, flag->type == CONF_NAME ? ".etcd" : "");
    return err_set(
        err, rc, "%s%s", why.text,
        access(path, F_OK) == 0
            ? " (a directory with exactly this name exists: if it holds the data, rename it too)"
            : "");
}

enum rc conf_value_check(const struct conf_flag *flag, const char *text, struct err *err)
{
    struct slice s = slice_str(text);
    bool b = false;
    int64_t i = 0;
    uint64_t u = 0;
    unsigned choice = 0;
    struct conf_gates gates;
    switch (flag->type) {
    case CONF_BOOL:
        return value_bool(s, &b, err);
    case CONF_CHOICE:
        if (flag->bad || conf_parse_choice(flag->choices, text, &choice) == RC_OK)
            return RC_OK;
        return err_set(err, RC_INVALID, "expected one of %s", flag->choices);
    case CONF_DURATION:
        return value_duration(s, &i, err);
    case CONF_GATES:
        return conf_gates_parse(text, &gates, err);
    case CONF_INT:
        return value_int(s, flag->unit, &i, err);
    case CONF_NAME:
    case CONF_PATH:
        return flag->locates_data ? check_data_location(flag, text, err) : RC_OK;
    case CONF_UINT:
        return value_uint(s, flag->unit, UINT64_MAX, &u, err);
    case CONF_UINT32:
        return value_uint(s, flag->unit, UINT32_MAX, &u, err);
    case CONF_URLS:
        return check_urls(text, err);
    case CONF_MEMBERS:
    case CONF_STRING:
    case CONF_STRINGS:
        return RC_OK;
    }
    must(false);
    return RC_INVALID;
}

/* Convert the text of a numeric, boolean or choice flag to a number, so that two spellings of a
 * value can be compared. Returns false for other types and for invalid text. */
static bool number_of(const struct conf_flag *flag, const char *text, uint64_t *out)
{
    struct slice s = slice_str(text);
    unsigned choice = 0;
    bool b = false;
    int64_t i = 0;
    enum rc rc = RC_INVALID;
    switch (flag->type) {
    case CONF_BOOL:
        rc = value_bool(s, &b, NULL);
        *out = b;
        break;
    case CONF_CHOICE:
        rc = conf_parse_choice(flag->choices, text, &choice);
        *out = choice;
        break;
    case CONF_DURATION:
        rc = value_duration(s, &i, NULL);
        *out = (uint64_t)i;
        break;
    case CONF_INT:
        rc = value_int(s, flag->unit, &i, NULL);
        *out = (uint64_t)i;
        break;
    case CONF_UINT:
    case CONF_UINT32:
        rc = value_uint(s, flag->unit, UINT64_MAX, out, NULL);
        break;
    case CONF_GATES:
    case CONF_MEMBERS:
    case CONF_NAME:
    case CONF_PATH:
    case CONF_STRING:
    case CONF_STRINGS:
    case CONF_URLS:
        break;
    }
    return rc == RC_OK;
}

bool conf_value_same(const struct conf_flag *flag, const char *a, const char *b)
{
    uint64_t v[2] = {0};
    if (number_of(flag, a, &v[0]) && number_of(flag, b, &v[1]))
        return v[0] == v[1];
    return strcmp(a, b) == 0;
}

void conf_value_store(const struct conf_flag *flag, const char *text, struct conf *out)
{
    must(flag->field != CONF_NO_FIELD);
    void *field = (char *)out + flag->field;
    uint64_t number = 0;
    enum rc rc = RC_OK;
    _Static_assert(sizeof(enum log_level) == sizeof(unsigned), "enums are stored as unsigned");
    switch (flag->type) {
    case CONF_BOOL:
        must(number_of(flag, text, &number));
        *(bool *)field = number != 0;
        break;
    case CONF_CHOICE:
    case CONF_UINT32:
        must(number_of(flag, text, &number));
        memcpy(field, &(unsigned){(unsigned)number}, sizeof(unsigned));
        break;
    case CONF_DURATION:
    case CONF_INT:
    case CONF_UINT:
        must(number_of(flag, text, &number));
        memcpy(field, &number, sizeof(number));
        break;
    case CONF_GATES:
        rc = conf_gates_parse(text, field, NULL);
        break;
    case CONF_MEMBERS:
    case CONF_NAME:
    case CONF_PATH:
    case CONF_STRING:
        *(char **)field = mem_strdup(text);
        break;
    case CONF_STRINGS:
        conf_parse_strings(text, field);
        break;
    case CONF_URLS:
        if (*text)
            rc = conf_urls_parse(slice_str(text), field, NULL);
        break;
    }
    must(rc == RC_OK);
}
