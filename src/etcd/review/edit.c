/* The commands find lines by their keys, never by their numbers, so that several fixes for one file
 * can be pasted in any order. */
#include "etcd/review/edit.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/diag/rule.h"
#include "core/text/yaml.h"
#include "etcd/conf/table.h"

#include <sys/stat.h>

char *edit_shell(const char *format, ...)
{
    struct buf out = {0};
    va_list args;
    va_start(args, format);
    for (; *format; format++) {
        if (format[0] == '%' && format[1] == 's') {
            rule_append_shell_word(&out, va_arg(args, const char *));
            format++;
        } else {
            buf_append_u8(&out, (uint8_t)*format);
        }
    }
    va_end(args);
    buf_append_u8(&out, '\0');
    return (char *)out.p;
}

void edit_append_systemctl(struct buf *out, const struct origin *o, const char *verb)
{
    buf_printf(out, "systemctl %s%s ", o->user_unit ? "--user " : "", verb);
    rule_append_shell_word(out, o->unit);
}

bool edit_is_command(const char *fix)
{
    static const char *const starts[] = {
        "(umask ", "umask ", "base64 ",  "iconv ",  "{ ",       "chgrp ",   "chmod ", "chown ",
        "cp ",     "date ",  "df ",      "echo ",   "install ", "kubeadm ", "ls ",    "mkdir ",
        "moat ",   "mv ",    "openssl ", "printf ", "rm ",      "sed ",     "ssh-",   "systemctl "};
    if (strncmp(fix, "moat pki ", strlen("moat pki ")) == 0)
        return strstr(fix, " --dir ");
    for (size_t i = 0; i < ARRAY_LEN(starts); i++)
        if (strncmp(fix, starts[i], strlen(starts[i])) == 0)
            return true;
    return false;
}

/* ---- sed ---- */

/* Append the value as YAML and environment files both read it. escape is one backslash, as the
 * place of the text requires it. */
static void append_value(struct buf *out, const char *prefix, const char *value, const char *escape)
{
    static const char plain[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
                                "_./:,=+-";
    if (*value && value[strspn(value, plain)] == '\0') {
        buf_printf(out, "%s%s", prefix, value);
        return;
    }
    buf_printf(out, "\"%s", prefix);
    for (; *value; value++) {
        if (strchr("\"\\\n", *value))
            buf_append_str(out, escape);
        if (*value == '\\')
            buf_append_str(out, escape);
        else
            buf_append_u8(out, *value == '\n' ? 'n' : (uint8_t)*value);
    }
    buf_append_u8(out, '"');
}

/* Append "-e SCRIPT", and empty the script. */
static void flush_script(struct buf *out, struct buf *script)
{
    buf_append_u8(script, '\0');
    buf_append_str(out, " -e ");
    rule_append_shell_word(out, (const char *)script->p);
    buf_clear(script);
}

/* Additions come first, because deleting a line ends sed's script for that line. */
struct sed {
    struct buf additions, deletions;
    struct buf script; /* being written */
};

static void sed_fini(struct sed *s)
{
    buf_fini(&s->additions);
    buf_fini(&s->deletions);
    buf_fini(&s->script);
}

static void append_sed(struct buf *out, const struct sed *s, const char *path)
{
    struct stat st;
    bool link = lstat(path, &st) == 0 && S_ISLNK(st.st_mode);
    buf_append_str(out, link ? "sed -i --follow-symlinks" : "sed -i");
    buf_append_slice(out, buf_slice(&s->additions));
    buf_append_slice(out, buf_slice(&s->deletions));
    buf_append_u8(out, ' ');
    rule_append_shell_word(out, path);
}

/* ---- A configuration file ---- */

static size_t find_key(const struct yml_node *mapping, struct slice name)
{
    size_t i = 0;
    while (i < mapping->n && !slice_eq_fold(mapping->keys[i]->text, name))
        i++;
    return i;
}

/* sed can edit a mapping whose keys are plain, in lower case, and each at the start of a line. */
static bool is_block(const struct yml_node *mapping)
{
    if (mapping->kind != YML_MAPPING || mapping->n == 0)
        return false;
    for (size_t i = 0; i < mapping->n; i++) {
        const struct yml_node *key = mapping->keys[i];
        if (!key->plain || key->at.column != mapping->at.column ||
            strpbrk((const char *)key->text.p, "ABCDEFGHIJKLMNOPQRSTUVWXYZ"))
            return false;
    }
    return true;
}

static void edit_top(struct sed *s, const struct yml_node *root, const char *key, const char *value)
{
    size_t at = find_key(root, slice_str(key));
    buf_printf(&s->script, "$a %s: ", key);
    append_value(&s->script, "", value, "\\\\");
    flush_script(&s->additions, &s->script);
    /* A missing key is deleted too, because another fix may have added it by then. */
    if (at < root->n && root->values[at]->end_line > root->keys[at]->at.line)
        buf_printf(&s->script, "/^%s *:/,/^[a-z]/{/^%s *:/d;/^[] -]/d}", key, key);
    else
        buf_printf(&s->script, "/^%s *:/d", key);
    flush_script(&s->deletions, &s->script);
}

/* opened: an earlier edit has added the missing section. */
static bool edit_nested(struct sed *s, const struct yml_node *root, const char *path,
                        const char *value, bool *opened)
{
    const char *key = strchr(path, '.') + 1;
    int n = (int)(key - path - 1);
    size_t at = find_key(root, slice_of(path, (size_t)n));
    const struct yml_node *section = at < root->n ? root->values[at] : NULL;
    size_t old = section ? find_key(section, slice_str(key)) : 0;
    bool present = section && old < section->n;
    if (strchr(key, '.') || (section && !is_block(section)) ||
        (present && section->values[old]->end_line > section->keys[old]->at.line))
        return false;
    if (section)
        buf_printf(&s->script, "/^%.*s *:/a\\%*s", n, path, (int)section->at.column - 1, "");
    else if (*opened)
        buf_append_str(&s->script, "$a\\  ");
    else
        buf_printf(&s->script, "$a %.*s:\\n  ", n, path);
    *opened = true;
    buf_printf(&s->script, "%s: ", key);
    append_value(&s->script, "", value, "\\\\");
    flush_script(&s->additions, &s->script);
    if (present) {
        buf_printf(&s->script, "/^%.*s *:/,/^[a-z]/{/^  *%s *:/d}", n, path, key);
        flush_script(&s->deletions, &s->script);
    }
    return true;
}

static const struct conf_flag *flag_of(const struct edit *e)
{
    const struct conf_flag *flag = conf_flag_find(slice_str(e->flag));
    must(flag);
    return flag;
}

static bool edit_yaml(struct buf *out, const char *path, const struct edit *edits)
{
    AUTO(buf_fini) struct buf text = {0};
    AUTO(sed_fini) struct sed s = {0};
    const struct yml_node *root = NULL;
    bool opened = false;
    if (origin_read(path, &text) != 0 || text.n == 0 || memmem(text.p, text.n, "\n...", 4) ||
        text.p[0] >= 0x80) /* a byte-order mark hides the first key from sed */
        return false;
    AUTO(yml_fini) struct yml_reader yaml;
    yml_init(&yaml, buf_slice(&text));
    if (!yml_read(&yaml, &root) || !root || !is_block(root) || root->at.column != 1)
        return false;
    for (const struct edit *e = edits; e->flag; e++) {
        const char *key = conf_yaml_path(flag_of(e));
        if (!strchr(key, '.'))
            edit_top(&s, root, key, e->value);
        else if (!edit_nested(&s, root, key, e->value, &opened))
            return false;
    }
    append_sed(out, &s, path);
    return true;
}

static void describe_yaml(struct buf *out, const char *path, const struct edit *edits)
{
    buf_append_str(out, "in ");
    rule_append_shell_word(out, path);
    buf_append_str(out, ", set ");
    for (const struct edit *e = edits; e->flag; e++) {
        buf_printf(out, "%s%s to ", e == edits ? "" : ", ", conf_yaml_path(flag_of(e)));
        append_value(out, "", e->value, "\\");
    }
    buf_append_str(out, "; then restart the server");
}

/* ---- Flags and variables ---- */

static void edit_manifest(struct buf *out, const char *path, const struct edit *edits)
{
    AUTO(sed_fini) struct sed s = {0};
    AUTO(buf_fini) struct buf added = {0};
    for (const struct edit *e = edits; e->flag; e++) {
        AUTO(mem_free_at) char *flag = mem_printf("--%s=", e->flag);
        AUTO(buf_fini) struct buf item = {0};
        append_value(&item, flag, e->value, "\\\\");
        if (e == edits)
            buf_append_str(&added, "s|^\\( *- \\)etcd$|&");
        buf_append_str(&added, "\\n\\1");
        for (size_t i = 0; i < item.n; i++)
            buf_printf(&added, "%s%c", strchr("&|", item.p[i]) ? "\\" : "", item.p[i]);
        buf_printf(&s.script, "/^ *- [\"]*%s/d", flag);
        flush_script(&s.deletions, &s.script);
    }
    buf_append_u8(&added, '|');
    flush_script(&s.additions, &added);
    append_sed(out, &s, path);
}

static void edit_env_file(struct buf *out, const char *path, const struct edit *edits)
{
    AUTO(sed_fini) struct sed s = {0};
    char key[CONF_ENV_KEY_MAX];
    for (const struct edit *e = edits; e->flag; e++) {
        conf_env_key(e->flag, key);
        buf_printf(&s.script, "$a %s=", key);
        append_value(&s.script, "", e->value, "\\\\");
        flush_script(&s.additions, &s.script);
        buf_printf(&s.script, "/^ *%s *=/d", key);
        flush_script(&s.deletions, &s.script);
    }
    append_sed(out, &s, path);
}

/* A flag and its variable must not both be set. Of two equal flags, the later one counts. */
static void describe_words(struct buf *out, const struct origin *o, const struct edit *edits)
{
    char key[CONF_ENV_KEY_MAX];
    if (o->unit) {
        buf_append_str(out, "run `");
        edit_append_systemctl(out, o, "edit --full");
        buf_append_str(out, "`, and ");
    }
    buf_append_str(out, "restart the server with:");
    for (const struct edit *e = edits; e->flag; e++) {
        conf_env_key(e->flag, key);
        if (origin_variable(&o->env, slice_str(key)))
            buf_printf(out, " %s=", key);
        else
            buf_printf(out, " --%s=", e->flag);
        rule_append_shell_word(out, e->value);
    }
}

static bool has_any_flag(const struct origin *o, const struct edit *edits)
{
    for (const struct edit *e = edits; e->flag; e++)
        if (origin_flag(o, e->flag))
            return true;
    return false;
}

static void append_restart(struct buf *out, const struct origin *o)
{
    if (o->unit) {
        buf_append_str(out, " && ");
        edit_append_systemctl(out, o, "restart");
    } else if (o->pid) {
        buf_append_str(out, "  # then restart the server");
    }
}

char *edit_command(const struct origin *o, const char *config_file, const struct edit *edits)
{
    AUTO(mem_free_at) char *path = *config_file ? origin_path(o, config_file) : NULL;
    struct buf out = {0};
    if (path && edit_yaml(&out, path, edits)) {
        append_restart(&out, o);
    } else if (*config_file) {
        describe_yaml(&out, path ? path : config_file, edits);
    } else if (o->manifest) {
        edit_manifest(&out, o->manifest, edits); /* the kubelet restarts the server */
    } else if (o->env_file && !has_any_flag(o, edits)) {
        edit_env_file(&out, o->env_file, edits);
        append_restart(&out, o);
    } else {
        describe_words(&out, o, edits);
    }
    buf_append_u8(&out, '\0');
    return (char *)out.p;
}
