#include "etcd/conf/rotation.h"

#include "core/base/value.h"
#include "etcd/conf/source.h"

#include <strings.h>
#include <yaml.h>

#define MEGABYTES_DEFAULT 100 /* what 0 stands for */
#define MEGABYTES_MAX     (1 << 20)

#define FLAG "--log-rotation-config-json: "

struct member {
    const char *name;
    int64_t *number; /* … or a */
    bool *flag;
};

static const struct member *find_field(const struct member *members, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++)
        if (strcasecmp(name, members[i].name) == 0)
            return &members[i];
    return NULL;
}

static enum rc set(const struct member *m, const yaml_node_t *value, struct err *err)
{
    struct err why = {0};
    enum rc rc = RC_INVALID;
    if (value->type != YAML_SCALAR_NODE)
        return err_set(err, rc, FLAG "%s is a list or an object, and must be a single value",
                       m->name);
    struct slice text = slice_of(value->data.scalar.value, value->data.scalar.length);
    if (slice_eq(text, SLICE_LIT("null")))
        return RC_OK;
    rc = m->number ? value_int(text, VALUE_ONES, m->number, &why) : value_bool(text, m->flag, &why);
    if (rc == RC_OK)
        return RC_OK;
    return err_set(err, RC_INVALID, FLAG "%s is %.*s: %s", m->name, (int)text.n,
                   (const char *)text.p, why.text);
}

static enum rc read_document(yaml_document_t *doc, struct conf_rotation *out,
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
    const yaml_node_t *root = yaml_document_get_root_node(doc);
    if (!root || root->type != YAML_MAPPING_NODE)
        return err_set(err, RC_INVALID,
                       "improperly formatted log rotation config: expected a JSON object");
    for (const yaml_node_pair_t *pair = root->data.mapping.pairs.start;
         pair < root->data.mapping.pairs.top; pair++) {
        const yaml_node_t *key = yaml_document_get_node(doc, pair->key);
        const char *name =
            key->type == YAML_SCALAR_NODE ? (const char *)key->data.scalar.value : "{";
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
        enum rc rc = m ? set(m, yaml_document_get_node(doc, pair->value), err) : RC_OK;
        if (rc != RC_OK)
            return rc;
    }
    if (max_mb < 0 || max_mb > MEGABYTES_MAX || max_days < 0 || max_days > INT32_MAX ||
        backups < 0 || backups > INT32_MAX)
        return err_set(err, RC_INVALID,
                       "invalid log rotation config: maxsize (megabytes, at most %d), maxage "
                       "(days) and maxbackups (files) must be non-negative numbers",
                       MEGABYTES_MAX);
    out->bytes_max = (uint64_t)(max_mb ? max_mb : MEGABYTES_DEFAULT) << 20;
    out->days_max = (uint32_t)max_days;
    out->backups_max = (uint32_t)backups;
    return RC_OK;
}

/* JSON is YAML: what a flow mapping of plain scalars is, libyaml reads. */
enum rc conf_rotation_parse(const char *text, struct conf_rotation *out, struct conf_notes *notes,
                            struct err *err)
{
    struct conf_rotation parsed = {0};
    yaml_document_t doc;
    yaml_parser_t parser;
    if (!yaml_parser_initialize(&parser))
        return err_set(err, RC_LIMIT, "out of memory");
    yaml_parser_set_input_string(&parser, (const unsigned char *)text, strlen(text));
    if (!yaml_parser_load(&parser, &doc)) {
        enum rc rc = err_set(err, RC_INVALID, "improperly formatted log rotation config: %s",
                             parser.problem ? parser.problem : "invalid JSON");
        yaml_parser_delete(&parser);
        return rc;
    }
    enum rc rc = read_document(&doc, &parsed, notes, err);
    yaml_document_delete(&doc);
    yaml_parser_delete(&parser);
    if (rc == RC_OK)
        *out = parsed;
    return rc;
}
