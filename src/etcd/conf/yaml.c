/* yaml - reads the file given by --config-file.
 *
 * etcd converts YAML to JSON and then to structs (sigs.k8s.io/yaml), which determines the rules:
 * keys are case-insensitive, null keeps the default, the last of two equal keys wins, and unknown
 * keys are ignored. moat logs a message in cases where etcd is silent. It also accepts some input
 * that etcd rejects: quoted numbers, durations as text, a single string in place of a list, and a
 * list or mapping in place of a comma-separated string. */
#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/base/text.h"
#include "core/base/value.h"
#include "etcd/conf/source.h"
#include "etcd/conf/value.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <yaml.h>

#define NESTING_MAX  8 /* etcd's deepest key has four levels; the rest is for merged mappings */
#define NS_MEANT_MIN 1000000 /* a bare number below was hardly meant to count nanoseconds */

struct reader {
    const char *path;
    yaml_document_t doc;
    struct conf_values *values;
    size_t keys;                             /* visited */
    const yaml_node_t *mapping;              /* being read */
    const yaml_node_t *from[CONF_FLAGS_MAX]; /* the mapping that set a row's value */
    bool known;                              /* a key was */
    struct err *err;
};

/* Where in the file a sentence points. Columns are left out: editors jump to lines. */
static unsigned line_of(const yaml_node_t *node)
{
    return (unsigned)node->start_mark.line + 1;
}

static struct slice scalar(const yaml_node_t *node)
{
    return slice_of(node->data.scalar.value, node->data.scalar.length);
}

static bool is_plain(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE && node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
}

static bool is_one_of(struct slice text, const char *const *words)
{
    for (; *words; words++) {
        if (slice_eq(slice_str(*words), text))
            return true;
    }
    return false;
}

static bool is_null(const yaml_node_t *node)
{
    static const char *const nulls[] = {"", "~", "null", "Null", "NULL", NULL};
    return is_plain(node) && is_one_of(scalar(node), nulls);
}

/* Append one scalar's text. A text with a zero byte in it is no value of ours. */
static enum rc append_scalar(struct reader *r, const char *path, const yaml_node_t *node,
                             struct buf *out)
{
    if (node->type != YAML_SCALAR_NODE)
        return err_set(r->err, RC_INVALID,
                       "%s:%u: key %s: expected a single value, found a list or mapping", r->path,
                       line_of(node), path);
    if (memchr(scalar(node).p, '\0', scalar(node).n))
        return err_set(r->err, RC_INVALID, "%s:%u: key %s: the value contains a NUL byte", r->path,
                       line_of(node), path);
    buf_append_slice(out, scalar(node));
    return RC_OK;
}

/* Items by commas, and pairs as NAME=VALUE, as flags have them. */
static enum rc append_items(struct reader *r, const char *path, const yaml_node_t *node,
                            struct buf *out)
{
    enum rc rc = RC_OK;
    if (node->type == YAML_SEQUENCE_NODE) {
        const yaml_node_item_t *item = node->data.sequence.items.start;
        for (; rc == RC_OK && item < node->data.sequence.items.top; item++) {
            if (out->n)
                buf_append_u8(out, ',');
            rc = append_scalar(r, path, yaml_document_get_node(&r->doc, *item), out);
        }
        return rc;
    }
    const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
    for (; rc == RC_OK && pair < node->data.mapping.pairs.top; pair++) {
        if (out->n)
            buf_append_u8(out, ',');
        rc = append_scalar(r, path, yaml_document_get_node(&r->doc, pair->key), out);
        buf_append_u8(out, '=');
        if (rc == RC_OK)
            rc = append_scalar(r, path, yaml_document_get_node(&r->doc, pair->value), out);
    }
    return rc;
}

/* Whether the flag takes values by commas, or pairs, and the node has them in YAML's own way. */
static bool has_items(const struct conf_flag *flag, const yaml_node_t *node)
{
    bool pairs = flag->type == CONF_GATES || flag->type == CONF_MEMBERS;
    bool list = pairs || flag->type == CONF_STRINGS || flag->type == CONF_URLS;
    return node->type == YAML_SEQUENCE_NODE ? list : node->type == YAML_MAPPING_NODE && pairs;
}

/* Convert a YAML value to the text that the flag would have. */
static enum rc node_text(struct reader *r, const struct conf_flag *flag, const char *path,
                         yaml_node_t *node, struct buf *out)
{
    uint64_t ns = 0;
    if (has_items(flag, node))
        return append_items(r, path, node, out);
    enum rc rc = append_scalar(r, path, node, out);
    /* A bare number is nanoseconds, as Go's JSON has it. */
    if (rc == RC_OK && flag->type == CONF_DURATION &&
        value_uint(buf_slice(out), VALUE_ONES, INT64_MAX, &ns, NULL) == RC_OK) {
        if (ns > 0 && ns < NS_MEANT_MIN)
            conf_note(
                &r->values->notes, LOG_WARN,
                "%s:%u: key %s: %llu without a unit means nanoseconds; add a unit, such as %llus",
                r->path, line_of(node), path, (unsigned long long)ns, (unsigned long long)ns);
        buf_clear(out);
        buf_printf(out, "%lluns", (unsigned long long)ns);
    }
    return rc;
}

/* YAML joins indented lines to the value above them, and so a path to the next key that lacks its
 * colon. */
static enum rc check_lines(struct reader *r, const struct conf_flag *flag, const char *path,
                           const yaml_node_t *node)
{
    if (!flag->locates_data || !is_plain(node) || node->end_mark.line == node->start_mark.line)
        return RC_OK;
    return err_set(r->err, RC_INVALID,
                   "%s:%u: key %s: line %u is indented, so it becomes part of this value", r->path,
                   line_of(node), path, line_of(node) + 1);
}

static enum rc set_value(struct reader *r, const struct conf_flag *flag, const char *path,
                         yaml_node_t *node)
{
    struct buf text = {0};
    struct err why = {0};
    char quoted[TEXT_QUOTED_MAX];
    enum rc rc = check_lines(r, flag, path, node);
    if (rc == RC_OK)
        rc = node_text(r, flag, path, node, &text);
    buf_append_u8(&text, '\0');
    AUTO(mem_free_at) char *s = conf_value_trim(flag, (const char *)text.p);
    if (rc == RC_OK && conf_value_check(flag, s, &why) != RC_OK)
        rc = err_set(r->err, RC_INVALID, "%s:%u: invalid value %s for key %s: %s", r->path,
                     line_of(node), text_quote(slice_str(s), quoted), path, why.text);
    if (rc == RC_OK) {
        const yaml_node_t **from = &r->from[flag - conf_flags];
        if (*from == r->mapping)
            conf_note(&r->values->notes, LOG_WARN,
                      "%s:%u: key %s overrides an earlier line that sets the same option", r->path,
                      line_of(node), path);
        *from = r->mapping;
        conf_values_set(r->values, flag, CONF_FROM_FILE, s,
                        mem_printf("%s:%u: key %s", r->path, line_of(node), path));
    }
    buf_fini(&text);
    return rc;
}

static enum rc read_mapping(struct reader *r, const char *prefix, yaml_node_t *node,
                            unsigned depth);

/* The known flag that an unknown path may mean: misspelled, or in the wrong section. */
static const struct conf_flag *near_path(const char *path)
{
    const char *dot = strrchr(path, '.');
    const struct conf_flag *near = conf_flag_near(slice_str(path), CONF_NEAR_EDITS);
    if (!near && dot)
        near = conf_flag_near(slice_str(dot + 1), CONF_NEAR_EDITS);
    return near && *conf_yaml_path(near) ? near : NULL;
}

static void note_unknown(struct reader *r, const char *path, const yaml_node_t *key,
                         const yaml_node_t *value)
{
    const struct conf_flag *near = near_path(path);
    const char *meant = near ? conf_yaml_path(near) : NULL;
    conf_note(&r->values->notes, LOG_WARN, "%s:%u: unknown key %s is ignored%s%s%s", r->path,
              line_of(key), path, near ? " (the nearest is " : "", near ? meant : "",
              near ? ")" : "");
    if (near && !is_null(value))
        conf_values_note_misspelled(r->values, near,
                                    mem_printf("%s:%u: unknown key %s: did you mean %s?", r->path,
                                               line_of(key), path, meant));
}

/* The whole configuration may be one level too deep, below an unknown key. */
static void look_below(struct reader *r, const char *path, const yaml_node_t *node)
{
    if (node->type != YAML_MAPPING_NODE)
        return;
    for (const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
         pair < node->data.mapping.pairs.top && ++r->keys <= CONF_FILE_KEYS_MAX; pair++) {
        const yaml_node_t *key = yaml_document_get_node(&r->doc, pair->key);
        const struct conf_flag *flag =
            key->type == YAML_SCALAR_NODE ? conf_flag_find(scalar(key)) : NULL;
        if (flag && flag->type == CONF_PATH && *conf_yaml_path(flag))
            conf_values_note_misspelled(r->values, flag,
                                        mem_printf("%s:%u: unknown key %s.%s: did you mean %s?",
                                                   r->path, line_of(key), path, flag->name,
                                                   conf_yaml_path(flag)));
    }
}

static enum rc check_key(struct reader *r, const yaml_node_t *key)
{
    struct err why = {0};
    char quoted[TEXT_QUOTED_MAX];
    if (key->type != YAML_SCALAR_NODE)
        return err_set(r->err, RC_INVALID, "%s:%u: a key must be a single word", r->path,
                       line_of(key));
    if (text_check(scalar(key), &why) != RC_OK)
        return err_set(r->err, RC_INVALID, "%s:%u: key %s: %s", r->path, line_of(key),
                       text_quote(scalar(key), quoted), why.text);
    return RC_OK;
}

/* null keeps the default. But for the data's place it may come from a template without a value, and
 * ~ was meant as the home directory. */
static enum rc read_null(struct reader *r, const struct conf_flag *flag, const char *path,
                         yaml_node_t *node)
{
    if (flag->type != CONF_PATH || conf_values_at(r->values, flag)->text)
        return RC_OK;
    if (slice_eq(scalar(node), SLICE_LIT("~")))
        return set_value(r, flag, path, node);
    conf_values_set(r->values, flag, CONF_FROM_FILE, "",
                    mem_printf("%s:%u: key %s", r->path, line_of(node), path));
    return RC_OK;
}

static enum rc read_pair(struct reader *r, const char *prefix, const yaml_node_pair_t *pair,
                         unsigned depth)
{
    yaml_node_t *key = yaml_document_get_node(&r->doc, pair->key);
    yaml_node_t *value = yaml_document_get_node(&r->doc, pair->value);
    enum rc rc = check_key(r, key);
    if (rc != RC_OK)
        return rc;
    AUTO(mem_free_at)
    char *path = mem_printf("%s%s%.*s", prefix, *prefix ? "." : "", (int)scalar(key).n,
                            (const char *)scalar(key).p);
    const struct conf_flag *flag = conf_flag_find_yaml(path);
    r->known = r->known || flag || conf_yaml_is_section(path);
    if (flag && is_null(value))
        return read_null(r, flag, path, value);
    if (flag)
        return set_value(r, flag, path, value);
    if (conf_yaml_is_section(path))
        return is_null(value) ? RC_OK : read_mapping(r, path, value, depth + 1);
    note_unknown(r, path, key, value);
    look_below(r, path, value);
    return RC_OK;
}

static bool is_merge(struct reader *r, const yaml_node_pair_t *pair)
{
    const yaml_node_t *key = yaml_document_get_node(&r->doc, pair->key);
    return is_plain(key) && slice_eq(scalar(key), SLICE_LIT("<<"));
}

/* YAML merge key: the keys of another mapping, or of several, below our own. */
static enum rc read_merged(struct reader *r, const char *prefix, yaml_node_t *node, unsigned depth)
{
    if (node->type != YAML_SEQUENCE_NODE)
        return read_mapping(r, prefix, node, depth + 1);
    /* The first of several wins, so it is read last. */
    for (const yaml_node_item_t *item = node->data.sequence.items.top;
         item > node->data.sequence.items.start; item--) {
        enum rc rc = read_mapping(r, prefix, yaml_document_get_node(&r->doc, item[-1]), depth + 1);
        if (rc != RC_OK)
            return rc;
    }
    return RC_OK;
}

static enum rc read_mapping(struct reader *r, const char *prefix, yaml_node_t *node, unsigned depth)
{
    if (node->type != YAML_MAPPING_NODE)
        return err_set(r->err, RC_INVALID, "%s:%u: %s must be a mapping (lines of key: value)",
                       r->path, line_of(node), *prefix ? prefix : "the file");
    if (depth > NESTING_MAX)
        return err_set(r->err, RC_LIMIT, "%s:%u: nested too deeply", r->path, line_of(node));
    for (int merges = 1; merges >= 0; merges--) {
        const yaml_node_pair_t *pair = node->data.mapping.pairs.start;
        for (; pair < node->data.mapping.pairs.top; pair++) {
            enum rc rc = RC_OK;
            if (is_merge(r, pair) != merges)
                continue;
            if (++r->keys > CONF_FILE_KEYS_MAX)
                return err_set(r->err, RC_LIMIT, "%s: more than %d keys", r->path,
                               CONF_FILE_KEYS_MAX);
            r->mapping = node;
            if (merges)
                rc = read_merged(r, prefix, yaml_document_get_node(&r->doc, pair->value), depth);
            else
                rc = read_pair(r, prefix, pair, depth);
            if (rc != RC_OK)
                return rc;
        }
    }
    return RC_OK;
}

static struct slice line_at(struct slice bytes, size_t line)
{
    const uint8_t *end;
    for (; line > 0 && bytes.n > 0 && (end = memchr(bytes.p, '\n', bytes.n)); line--)
        bytes = slice_skip(bytes, (size_t)(end - bytes.p) + 1);
    end = bytes.n > 0 ? memchr(bytes.p, '\n', bytes.n) : NULL;
    bytes.n = end ? (size_t)(end - bytes.p) : bytes.n;
    bytes.n -= bytes.n > 0 && bytes.p[bytes.n - 1] == '\r';
    return bytes;
}

/* Find a line without "key: ", which libyaml joins with the next line, where it reports the
 * error. */
static bool lacks_key(struct slice line)
{
    line = text_trim(line);
    return line.n > 0 && line.p[0] != '#' && line.p[line.n - 1] != ':' &&
           !memmem(line.p, line.n, ": ", 2);
}

/* Find the wrong line, which may be above the one that libyaml reports, and the reason. */
static const char *find_blame(struct slice bytes, const yaml_parser_t *parser, size_t *line)
{
    const char *context = parser->context ? parser->context : "";
    const char *problem = parser->problem ? parser->problem : "not YAML";
    *line = parser->problem_mark.line;
    if (strstr(context, "simple key")) {
        *line = parser->context_mark.line;
    } else if (strstr(problem, "mapping values") && *line > 0 &&
               lacks_key(line_at(bytes, *line - 1))) {
        --*line;
        return "could not find expected ':'";
    } else if (strstr(context, "quoted") && strstr(problem, "end of stream")) {
        *line = parser->context_mark.line;
        return "the quotation mark is not closed";
    }
    return problem;
}

/* What libyaml says, with what is wrong in the line where nobody sees it. */
static enum rc refuse_syntax(const char *path, struct slice bytes, const yaml_parser_t *parser,
                             struct err *err)
{
    size_t line = 0;
    if (parser->error == YAML_READER_ERROR) { /* it has no mark then */
        for (size_t i = 0; i < parser->problem_offset && i < bytes.n; i++)
            line += bytes.p[i] == '\n';
        return err_set(err, RC_INVALID, "%s:%zu: %s: save the file as UTF-8", path, line + 1,
                       parser->problem);
    }
    const char *problem = find_blame(bytes, parser, &line);
    struct slice text = line_at(bytes, line);
    const char *hidden = text_hidden(text);
    if (hidden)
        return err_set(err, RC_INVALID, "%s:%zu: %s (the line contains %s: use plain spaces)", path,
                       line + 1, problem, hidden);
    struct slice rest = slice_skip(text, parser->problem_mark.column);
    if (strstr(problem, "cannot start any token") && rest.n > 0)
        return err_set(err, RC_INVALID, "%s:%zu: %s (a value that begins with %c must be quoted)",
                       path, line + 1, problem, rest.p[0]);
    return err_set(err, RC_INVALID, "%s:%zu: %s", path, line + 1, problem);
}

/* etcd reads only the first document. Warn about others, whose settings would be ignored
 * silently. */
static enum rc check_end(struct reader *r, struct slice bytes, yaml_parser_t *parser)
{
    yaml_document_t next;
    enum rc rc = RC_OK;
    if (!yaml_parser_load(parser, &next))
        return refuse_syntax(r->path, bytes, parser, r->err);
    const yaml_node_t *root = yaml_document_get_root_node(&next);
    if (root && !is_null(root))
        rc = err_set(r->err, RC_INVALID,
                     "%s:%u: a second YAML document begins here, but only the first would be read: "
                     "remove the --- line before it",
                     r->path, line_of(root));
    yaml_document_delete(&next);
    return rc;
}

enum rc conf_read_yaml(const char *path, struct slice bytes, struct conf_values *values,
                       struct err *err)
{
    struct reader r = {.path = path, .values = values, .err = err};
    yaml_parser_t parser;
    /* Only for want of memory: core/base/mem.h. */
    if (!yaml_parser_initialize(&parser))
        abort();
    yaml_parser_set_input_string(&parser, bytes.p, bytes.n);
    if (!yaml_parser_load(&parser, &r.doc)) {
        enum rc rc = refuse_syntax(path, bytes, &parser, err);
        yaml_parser_delete(&parser);
        return rc;
    }
    enum rc rc = RC_OK;
    yaml_node_t *root = yaml_document_get_root_node(&r.doc);
    if (root && !is_null(root))
        rc = read_mapping(&r, "", root, 0);
    if (rc == RC_OK && root)
        rc = check_end(&r, bytes, &parser);
    if (rc == RC_OK && r.keys > 0 && !r.known && !values->unclear)
        values->unclear = mem_printf("%s contains no known key", path);
    if (rc == RC_OK)
        rc = conf_values_check_misspelled(values, err);
    yaml_document_delete(&r.doc);
    yaml_parser_delete(&parser);
    return rc;
}

enum rc conf_read_file(const char *path, struct conf_values *values, struct err *err)
{
    FILE *file = fopen(path, "re");
    if (!file)
        return err_set(err, rc_of_errno(errno), "cannot open the configuration file %s: %s", path,
                       strerrordesc_np(errno));
    struct buf bytes = {0};
    buf_reserve(&bytes, CONF_FILE_BYTES_MAX + 1);
    errno = 0;
    bytes.n = fread(bytes.p, 1, CONF_FILE_BYTES_MAX + 1, file);
    enum rc rc = RC_OK;
    if (ferror(file))
        rc = err_set(err, rc_of_errno(errno), "cannot read the configuration file %s: %s", path,
                     strerrordesc_np(errno));
    else if (bytes.n > CONF_FILE_BYTES_MAX)
        rc = err_set(err, RC_LIMIT, "the configuration file %s has more than %d bytes", path,
                     CONF_FILE_BYTES_MAX);
    else
        rc = conf_read_yaml(path, buf_slice(&bytes), values, err);
    if (rc == RC_OK && text_trim(buf_slice(&bytes)).n == 0 && !values->unclear)
        values->unclear = mem_printf("the file %s is empty", path);
    (void)fclose(file);
    buf_fini(&bytes);
    return rc;
}
