/* line - parses a command line by the rules of the v2 etcdctl (urfave/cli on top of Go's flag
 * package).
 *
 * An option starts with one or two dashes. A command's options may appear anywhere after the
 * command. After the first argument, a word that is not a known option is an argument, so that `set
 * key -1` works.
 *
 * etcdctl accepts global options only before the command. After the command, it rejects them, or
 * ignores them and contacts the wrong server. This parser accepts them there too, except where the
 * word could be one of the command's arguments. */
#include "cmd/ctl/ctl.h"
#include "cmd/ctl2/inner.h"
#include "core/base/mem.h"
#include "core/cli/environment.h"

struct reader {
    char **argv;
    int argc;
    int at; /* index of the next word in argv */
    struct ctl2_line *line;
};

static bool is_option(const char *word)
{
    return word[0] == '-' && word[1];
}

static struct slice name_of(const char *word)
{
    const char *name = word + 1 + (word[1] == '-');
    return slice_of(name, strcspn(name, "="));
}

static struct flag_value *find_flag(struct flag_values *flags, struct slice name)
{
    struct flag_value *v = flag_find(flags, name);
    return v || name.n != 1 ? v : flag_find_letter(flags, (char)name.p[0]);
}

static void read_option(struct reader *r, const char *word)
{
    struct slice name = name_of(word);
    struct flag_value *v = find_flag(&r->line->flags, name);
    struct err *wrong = &r->line->wrong;
    const char *text = (const char *)name.p;
    const char *value = text[name.n] ? text + name.n + 1 : NULL;
    int n = (int)name.n;
    if (n == 0 || *text == '-') {
        err_set(wrong, RC_INVALID, "bad flag syntax: %s", word);
    } else if (!v) {
        err_set(wrong, RC_INVALID, "flag provided but not defined: -%.*s", n, text);
    } else if (v->flag->type == FLAG_BOOL) {
        if (flag_value_set(v, value ? value : "true", NULL) != RC_OK)
            err_set(wrong, RC_INVALID, "invalid boolean value \"%s\" for -%.*s: parse error", value,
                    n, text);
    } else if (!value && r->at == r->argc) {
        err_set(wrong, RC_INVALID, "flag needs an argument: -%.*s", n, text);
    } else {
        value = value ? value : r->argv[r->at++];
        if (flag_value_set(v, value, NULL) != RC_OK)
            err_set(wrong, RC_INVALID, "invalid value \"%s\" for flag -%.*s: parse error", value, n,
                    text);
    }
}

/* Return whether a word that starts with a dash is an option rather than an argument. */
static bool looks_like_option(struct ctl2_line *line, const char *word)
{
    if (line->args.n == 0)
        return true;
    const struct flag_value *v = find_flag(&line->flags, name_of(word));
    bool programs = v && (size_t)(v - line->flags.v) < ctl2_program.flags_n;
    return v && (!programs || line->args.n >= line->command->takes);
}

static void read_command(struct ctl2_line *line, const char *word)
{
    const struct command *parent = line->command ? &line->command->is : NULL;
    if (strcmp(word, "help") == 0 || strcmp(word, "h") == 0) {
        flag_find_letter(&line->flags, 'h')->boolean = true;
        return;
    }
    for (const struct command *c = NULL; (c = command_next(&ctl2_program, c));) {
        if (command_is_below(c, parent) && strcmp(command_name(c), word) == 0) {
            /* The cast is safe, because struct ctl2_command begins with a struct command. */
            line->command = (const void *)c;
            flag_values_add(&line->flags, c->flags, c->flags_n);
            line->args.has_dash = false;
            return;
        }
    }
    line->unknown = word;
}

void ctl2_line_read(int argc, char **argv, struct ctl2_line *out)
{
    struct reader r = {argv, argc, 0, out};
    *out = (struct ctl2_line){.args.v = mem_calloc((size_t)argc + 1, sizeof(*argv))};
    command_flags(&ctl2_program, NULL, &out->flags);
    while (r.at < argc && out->wrong.rc == RC_OK && !out->unknown) {
        char *word = argv[r.at++];
        bool found = out->command && out->command->run;
        if (!out->args.has_dash && strcmp(word, "--") == 0) {
            out->args.has_dash = true;
            out->args.dash = out->args.n;
        } else if (!out->args.has_dash && is_option(word) && looks_like_option(out, word)) {
            read_option(&r, word);
        } else if (found) {
            out->args.v[out->args.n++] = word;
        } else {
            read_command(out, word);
        }
    }
}

void ctl2_line_fini(struct ctl2_line *line)
{
    flag_values_fini(&line->flags);
    flag_args_fini(&line->args);
}

/* ---- Choosing between the v2 and v3 API ---- */

/* Return the v3 command that matches the name of the v2 command `c`, or NULL. v3 accepts
 * abbreviations, so `role grant` matches `role grant-permission`. */
static const struct command *in_api3(const struct command *c)
{
    AUTO(mem_free_at) char *path = mem_strdup(c->path);
    char *space = strchr(path, ' ');
    char *words[] = {path, space ? space + 1 : NULL, NULL};
    const struct command *found = NULL;
    const char *unknown;
    int n = space ? 2 : 1;
    if (space)
        *space = 0;
    return command_find(&ctl_program, &n, words, &found, &unknown) == RC_OK && n == 0 ? found
                                                                                      : NULL;
}

static bool is_understood(const struct ctl2_line *line)
{
    size_t before_dash = line->args.has_dash ? line->args.dash : line->args.n;
    for (size_t i = 0; i < before_dash; i++)
        if (is_option(line->args.v[i]))
            return false;
    return !line->unknown && line->wrong.rc == RC_OK;
}

static bool is_only_of_api2(const struct ctl2_line *line)
{
    const struct command *same = line->command ? in_api3(&line->command->is) : NULL;
    AUTO(flag_values_fini) struct flag_values known = {0};
    if (line->command && !same)
        return true;
    command_flags(&ctl_program, same, &known);
    for (size_t i = 0; i < line->flags.n; i++)
        if (line->flags.v[i].changed && !flag_find(&known, slice_str(line->flags.v[i].flag->name)))
            return is_understood(line);
    return false;
}

bool ctl2_is_selected(int argc, char **argv)
{
    const char *api = environment_get("ETCDCTL_API");
    struct ctl2_line line;
    if (api && *api)
        return strcmp(api, "2") == 0;
    ctl2_line_read(argc, argv, &line);
    bool meant = is_only_of_api2(&line);
    ctl2_line_fini(&line);
    return meant;
}
