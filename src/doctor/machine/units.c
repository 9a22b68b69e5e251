/* Reads systemd's unit files, to learn how a service that is not running would be started. Only the
 * settings that the packages of moat and etcd use are understood. */
#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/os/account.h"
#include "core/os/process.h"
#include "doctor/machine/inner.h"

#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOCAL_UNITS "/etc/systemd/system"

struct unit {
    struct origin *origin;
    struct slice prefix;   /* the name up to "@" or "." */
    struct slice instance; /* between "@" and ".service" */
    const char *command;
    struct origin_words env_files;
};

bool units_are_managed(void)
{
    return access("/run/systemd/system", F_OK) == 0;
}

/* Replace the specifiers %i, %I, %p, %H, %S and %%. */
static const char *expand(const struct unit *u, struct slice text)
{
    AUTO(buf_fini) struct buf out = {0};
    char host[HOST_NAME_MAX + 1] = "";
    (void)gethostname(host, sizeof(host) - 1);
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i] == '%' && i + 1 < text.n ? text.p[++i] : 0;
        if (c == 'i' || c == 'I')
            buf_append_slice(&out, u->instance);
        else if (c == 'p' || c == 'H')
            buf_append_slice(&out, c == 'p' ? u->prefix : slice_str(host));
        else if (c == 'S')
            buf_append_str(&out, "/var/lib");
        else
            buf_append_u8(&out, text.p[i]);
    }
    return arena_string(&u->origin->arena, buf_slice(&out));
}

static void split(struct origin *o, const char *text, struct origin_words *to)
{
    while (*(text += strspn(text, " \t\n"))) {
        AUTO(buf_fini) struct buf word = {0};
        for (char quote = 0; *text && (quote || !strchr(" \t\n", *text)); text++) {
            if (quote ? *text == quote : *text == '"' || *text == '\'')
                quote = (char)(quote ? 0 : *text);
            else
                buf_append_u8(&word, (uint8_t)*text);
        }
        origin_append(o, to, buf_slice(&word));
    }
}

static void set_environment(struct origin *o, const char *text)
{
    struct origin_words words = {0};
    split(o, text, &words);
    for (size_t i = 0; i < words.n; i++)
        origin_append_variables(o, &o->env, slice_str(words.v[i]));
    free(words.v);
}

static void set_account(struct origin *o, const char *name)
{
    AUTO(os_account_fini) struct os_account a = {0};
    if (os_account_find(name, &a, NULL) != RC_OK)
        return;
    size_t count = os_account_groups(&a, o->groups, ORIGIN_GROUPS_MAX);
    o->uid = a.uid;
    o->groups[0] = a.gid;
    o->group_count = count > 0 ? count : 1;
}

static void apply_line(struct unit *u, struct slice line)
{
    struct slice key = text_trim_blanks(slice_take_until(&line, '='));
    const char *value = expand(u, text_trim_blanks(line));
    if (slice_is(key, "ExecStart"))
        u->command = value + strspn(value, "-+!:");
    else if (slice_is(key, "User"))
        set_account(u->origin, value);
    else if (slice_is(key, "WorkingDirectory"))
        u->origin->cwd = value + (*value == '-');
    else if (slice_is(key, "Environment"))
        set_environment(u->origin, value);
    else if (slice_is(key, "EnvironmentFile"))
        origin_append(u->origin, &u->env_files, slice_str(value + (*value == '-')));
}

static bool apply_file(struct unit *u, const char *path)
{
    AUTO(buf_fini) struct buf text = {0};
    if (origin_read(path, &text) != 0)
        return false;
    for (size_t i = 1; i < text.n; i++) /* a backslash continues a line */
        if (text.p[i] == '\n' && text.p[i - 1] == '\\')
            text.p[i] = text.p[i - 1] = ' ';
    for (struct slice rest = buf_slice(&text); rest.n > 0;)
        apply_line(u, slice_take_until(&rest, '\n'));
    return true;
}

static void apply_drop_ins(struct unit *u, const char *name)
{
    AUTO(mem_free_at) char *pattern = mem_printf(LOCAL_UNITS "/%s.d/*.conf", name);
    glob_t found = {0};
    if (glob(pattern, 0, NULL, &found) != 0) /* NOLINT(concurrency-mt-unsafe): no other thread */
        return;
    for (size_t i = 0; i < found.gl_pathc; i++)
        (void)apply_file(u, found.gl_pathv[i]);
    globfree(&found);
}

/* "$NAME" alone becomes any number of words, and "${NAME}" becomes part of one. */
static void append_expanded(struct origin *o, const char *word)
{
    AUTO(buf_fini) struct buf out = {0};
    if (word[0] == '$' && word[1] != '{') {
        const char *value = origin_variable(&o->env, slice_str(word + 1));
        split(o, value ? value : "", &o->args);
        return;
    }
    for (const char *at, *end; (at = strstr(word, "${")) && (end = strchr(at, '}'));) {
        const char *value = origin_variable(&o->env, slice_of(at + 2, (size_t)(end - at - 2)));
        buf_printf(&out, "%.*s%s", (int)(at - word), word, value ? value : "");
        word = end + 1;
    }
    buf_append_str(&out, word);
    origin_append(o, &o->args, buf_slice(&out));
}

static void finish(struct unit *u)
{
    struct origin *o = u->origin;
    struct origin_words words = {0};
    for (size_t i = 0; i < u->env_files.n; i++) {
        AUTO(buf_fini) struct buf text = {0};
        const char *path = u->env_files.v[i];
        if (origin_read(path, &text) == 0)
            o->env_file = path;
        else if (access(path, F_OK) == 0)
            o->env_unknown = true;
        origin_append_variables(o, &o->env, buf_slice(&text));
    }
    split(o, u->command, &words);
    for (size_t i = 0; i < words.n; i++)
        append_expanded(o, words.v[i]);
    free(words.v);
}

static bool is_moat(const char *program)
{
    AUTO(mem_free_at) char *real = realpath(program, NULL);
    return real && (strcmp(strrchr(real, '/'), "/moat") == 0 || process_is_own_program(real));
}

bool unit_read(const char *name, struct program *out)
{
    static const char *const dirs[] = {LOCAL_UNITS, "/usr/local/lib/systemd/system",
                                       "/usr/lib/systemd/system", "/lib/systemd/system"};
    struct origin *o = &out->origin;
    struct slice stem = slice_of(name, strlen(name) - strlen(".service"));
    struct unit u = {o, slice_before(stem, '@'), .command = ""};
    bool instance = u.prefix.n < stem.n;
    AUTO(mem_free_at)
    char *file = mem_printf("%.*s%s.service", (int)u.prefix.n, name, instance ? "@" : "");
    bool found = false;
    u.instance = slice_skip(stem, u.prefix.n + instance);
    *out = (struct program){0};
    origin_init(o);
    o->uid = o->groups[0] = 0;
    o->cwd = "/";
    o->unit = arena_string(&o->arena, slice_str(name));
    for (size_t i = 0; i < ARRAY_LEN(dirs) && !found; i++) {
        AUTO(mem_free_at) char *path = mem_printf("%s/%s", dirs[i], file);
        found = apply_file(&u, path);
    }
    apply_drop_ins(&u, file);
    if (instance)
        apply_drop_ins(&u, name);
    finish(&u);
    free(u.env_files.v);
    program_classify(out);
    o->real_etcd = out->as_etcd && !is_moat(o->args.v[0]);
    if (!found)
        origin_fini(o);
    return found;
}

/* A package enables its service also in a container, where nothing would start it. */
void units_add_enabled(struct scan *s)
{
    glob_t found = {0};
    if (!units_are_managed() || /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread */
        glob(LOCAL_UNITS "/*.wants/{moat,etcd}*.service", GLOB_BRACE, NULL, &found) != 0)
        return;
    for (size_t i = 0; i < found.gl_pathc; i++) {
        struct program p;
        if (!unit_read(strrchr(found.gl_pathv[i], '/') + 1, &p))
            continue;
        p.expected = true;
        program_add(s, &p);
    }
    globfree(&found);
}
