#include "etcd/conf/rotation.h"

#include "core/base/value.h"
#include "core/text/yaml.h"
#include "etcd/conf/maximum.h"
#include "etcd/conf/source.h"

#include <strings.h>

#define MEGABYTES_DEFAULT 100 /* used if maxsize is 0 */
#define MEGABYTES_MAX     (1 << 20)

#define FLAG "--log-rotation-config-json: "

struct member {
    const char *name;
    int64_t *number; /* destination of a numeric setting; if NULL, `flag` is the destination */
    bool *flag;
};

static const struct member *find_field(const struct member *members, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++)
        if (strcasecmp(name, members[i].name) == 0)
            return &members[i];
    return NULL;
}

static enum rc set(const struct member *m, const struct yml_node *value, struct err *err)
{
    struct err why = {0};
    enum rc rc = RC_INVALID;
    if (value->kind != YML_SCALAR)
        return err_set(err, rc, FLAG "%s is a list or an object, and must be a single value",
                       m->name);
    struct slice text = value->text;
    if (slice_eq(text, SLICE_LIT("null")))
        return RC_OK;
    rc = m->number ? value_int(text, VALUE_ONES, m->number, &why) : value_bool(text, m->flag, &why);
    if (rc == RC_OK)
        return RC_OK;
    return err_set(err, RC_INVALID, FLAG "%s is %.*s: %s", m->name, (int)text.n,
                   (const char *)text.p, why.text);
}

static enum rc read_document(const struct yml_node *root, struct conf_rotation *out,
                             struct conf_notes *notes, struct err *err)
{
    int64_t max_mb = 0;
    int64_t max_days = 0;
    int64_t backups = 0;
    const struct member members[] = {{"maxsize", &max_mb, NULL},
                                     {"maxage", &max_days, NULL},
                                     {"maxbackups", &backups, NULL},
                                     {"localtime", NULL, &out->local_time},
                                     {"compress", NULL, &out->compress}};
    if (!root || root->kind != YML_MAPPING)
        return err_set(err, RC_INVALID,
                       "improperly formatted log rotation config: expected a JSON object");
    for (size_t i = 0; i < root->n; i++) {
        const struct yml_node *key = root->keys[i];
        const char *name = key->kind == YML_SCALAR ? (const char *)key->text.p : "{";
        const struct member *m = find_field(members, ARRAY_LEN(members), name);
        if (strpbrk(name, "{\""))
            return err_set(err, RC_INVALID,
                           "improperly formatted log rotation config: expected a key, found %s",
                           name);
        if (!m)
            conf_note(notes, LOG_WARN,
                      FLAG "unknown key %s is ignored (valid keys are maxsize, maxage, maxbackups, "
                           "localtime and compress)",
                      name);
        enum rc rc = m ? set(m, root->values[i], err) : RC_OK;
        if (rc != RC_OK)
            return rc;
    }
    if (max_mb < 0 || max_days < 0 || backups < 0)
        return err_set(err, RC_INVALID,
                       "invalid log rotation config: maxsize (megabytes), maxage "
                       "(days) and maxbackups (files) must be non-negative numbers");
    out->bytes_max = conf_at_most(notes, FLAG "maxsize",
                                  max_mb ? (uint64_t)max_mb : MEGABYTES_DEFAULT, MEGABYTES_MAX)
                     << 20;
    out->days_max = (uint32_t)conf_at_most(notes, FLAG "maxage", (uint64_t)max_days, INT32_MAX);
    out->backups_max =
        (uint32_t)conf_at_most(notes, FLAG "maxbackups", (uint64_t)backups, INT32_MAX);
    return RC_OK;
}

/* JSON is a subset of YAML, so the YAML reader parses the text. */
enum rc conf_rotation_parse(const char *text, struct conf_rotation *out, struct conf_notes *notes,
                            struct err *err)
{
    struct conf_rotation parsed = {0};
    AUTO(yml_fini) struct yml_reader yaml;
    const struct yml_node *root = NULL;
    yml_init(&yaml, slice_str(text));
    if (!yml_read(&yaml, &root))
        return err_set(err, RC_INVALID, "improperly formatted log rotation config: %s",
                       yaml.error.problem);
    enum rc rc = read_document(root, &parsed, notes, err);
    if (rc == RC_OK)
        *out = parsed;
    return rc;
}
