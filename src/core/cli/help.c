#include "core/cli/help.h"

#include "core/base/mem.h"
#include "core/base/must.h"
#include "core/text/edit_distance.h"

#include <stdlib.h>
#include <strings.h>

#define NAME_WIDTH_MIN 11
#define COMMANDS_MAX   128 /* maximum number of commands in a program */
#define WORD_MAX       32  /* longer command names are never suggested */
#define NEAR_MAX       2   /* maximum edit distance for suggesting a command */

static int by_path(const void *a, const void *b)
{
    const struct command *const *x = a;
    const struct command *const *y = b;
    return strcmp((*x)->path, (*y)->path);
}

static void command_lines(const struct command *const *list, size_t n, int group, struct buf *out)
{
    int width = NAME_WIDTH_MIN;
    for (size_t i = 0; i < n; i++) {
        int len = (int)strlen(command_name(list[i]));
        width = len > width ? len : width;
    }
    for (size_t i = 0; i < n; i++) {
        if (group < 0 || (int)list[i]->group == group)
            buf_printf(out, "  %-*s %s\n", width, command_name(list[i]), list[i]->brief);
    }
}

/* Append the list of the direct subcommands of `parent`, sorted by name. */
static void subcommands(const struct program *p, const struct command *parent, struct buf *out)
{
    const struct command *list[COMMANDS_MAX];
    size_t n = 0;
    for (const struct command *c = NULL; (c = command_next(p, c));) {
        must(n < ARRAY_LEN(list));
        if (command_is_below(c, parent))
            list[n++] = c;
    }
    qsort(list, n, sizeof(const struct command *), by_path);
    if (parent || !p->groups) {
        buf_append_str(out, "\nAvailable Commands:\n");
        command_lines(list, n, -1, out);
        return;
    }
    for (unsigned g = 0; g < p->groups_n; g++) {
        buf_printf(out, "\n%s\n", p->groups[g]);
        command_lines(list, n, (int)g, out);
    }
}

static void options(const char *title, struct flag_values *values, struct buf *out)
{
    if (values->n > 0) {
        buf_printf(out, "\n%s:\n", title);
        flags_usage(values, out);
    }
    flag_values_fini(values);
}

static bool is_in_group(const struct flag_group *group, const char *name)
{
    for (struct slice rest = slice_str(group->names); rest.n > 0;)
        if (slice_is(slice_take_until(&rest, ' '), name))
            return true;
    return false;
}

/* Add the options of c that are in `wanted`, or in no group if that is NULL. */
static void add_group(const struct command *c, const struct flag_group *wanted,
                      struct flag_values *values)
{
    for (size_t i = 0; i < c->flags_n; i++) {
        const struct flag_group *g = c->flag_groups;
        while (g && g->title && !is_in_group(g, c->flags[i].name))
            g++;
        if ((g && g->title ? g : NULL) == wanted)
            flag_values_add(values, &c->flags[i], 1);
    }
}

static void grouped_options(const struct command *c, struct buf *out)
{
    for (const struct flag_group *g = c ? c->flag_groups : NULL; g && g->title; g++) {
        struct flag_values values = {0};
        add_group(c, g, &values);
        options(g->title, &values, out);
    }
}

void help_usage(const struct program *p, const char *name, const struct command *c, struct buf *out)
{
    bool parent = command_is_parent(p, c);
    const char *space = c ? " " : "";
    const char *path = c ? c->path : "";
    AUTO(mem_free_at) char *text = mem_printf("help for %s", c ? command_name(c) : name);
    const struct flag help = {"help", FLAG_BOOL, NULL, text, 'h'};
    const char *args = c ? c->args : p->args;
    struct flag_values own = {.one_dash = p->one_dash};
    struct flag_values common = {.one_dash = p->one_dash};
    buf_printf(out, "Usage:\n  %s%s%s", name, space, path);
    if (c && c->runs_alone)
        buf_printf(out, " [flags]\n  %s %s", name, path);
    if (parent) {
        buf_append_str(out, " [command]\n");
        subcommands(p, c, out);
    } else {
        buf_printf(out, "%s%s%s\n", args ? " " : "", args ? args : "",
                   c && c->choices ? "" : " [flags]");
    }
    if (c)
        add_group(c, NULL, &own);
    for (const struct command *above = c; above && (above = command_parent(p, above));)
        if (!above->runs_alone)
            flag_values_add(&common, above->flags, above->flags_n);
    if (!p->flags_apart)
        flag_values_add(c ? &common : &own, p->flags, p->flags_n);
    if (c || !p->flags_apart)
        flag_values_add(&own, &help, 1);
    options("Flags", &own, out);
    grouped_options(c, out);
    options("Global Flags", &common, out);
    if (parent)
        buf_printf(out, "\nUse \"%s%s%s [command] --help\" for more information about a command.\n",
                   name, space, path);
}

void help_print(const struct program *p, const char *name, const struct command *c, struct buf *out)
{
    if (p->about)
        buf_printf(out, "%s\n\n", !c ? p->about : c->text ? c->text : c->brief);
    help_usage(p, name, c, out);
    if (p->flags_apart)
        buf_printf(out,
                   "Use \"%s options\" for a list of global command-line options (applies to all "
                   "commands).\n",
                   name);
}

void help_suggest(const struct program *p, const char *word, struct buf *out)
{
    const char *question = "\n\nDid you mean this?\n";
    for (const struct command *c = NULL; (c = command_next(p, c));) {
        const char *name = command_name(c);
        if (!command_is_below(c, NULL) || c->own || strlen(name) > WORD_MAX)
            continue;
        if (edit_distance(slice_str(word), name, EDIT_IGNORE_CASE) <= NEAR_MAX ||
            strncasecmp(name, word, strlen(word)) == 0) {
            buf_printf(out, "%s\t%s\n", question, name);
            question = "";
        }
    }
}

/* Return how different `word` is from the command `c`. A command is suggested only if the result is
 * at most NEAR_MAX. */
static size_t suggestion_distance(const struct command *c, const struct command *parent,
                                  const char *word)
{
    const char *name = command_name(c);
    size_t n = parent ? strlen(parent->path) : 0;
    /* Also suggest a nested command with exactly this name. The user may have typed `revoke`
     * instead of `pki revoke`. */
    if (!command_is_below(c, parent)) {
        bool within = !parent || (strncmp(c->path, parent->path, n) == 0 && c->path[n] == ' ');
        return within && strcmp(name, word) == 0 ? 1 : SIZE_MAX;
    }
    if (!*word || strlen(name) > WORD_MAX)
        return SIZE_MAX;
    size_t edits = edit_distance(slice_str(word), name, EDIT_IGNORE_CASE);
    if (edits == 2 && edit_distance(slice_str(word), name, EDIT_ALLOW_SWAPS) == 1)
        return 1;
    /* Either may abbreviate the other: `vers` for `version`, or `del` for `delete`. */
    bool abbreviates =
        strncasecmp(name, word, strlen(word)) == 0 || strncasecmp(name, word, strlen(name)) == 0;
    return edits > 1 && abbreviates ? 1 : edits;
}

void help_nearest(const struct program *p, const struct command *parent, const char *word,
                  struct buf *out)
{
    size_t least = SIZE_MAX;
    for (const struct command *c = NULL; (c = command_next(p, c));) {
        size_t r = suggestion_distance(c, parent, word);
        least = r < least ? r : least;
    }
    if (least > NEAR_MAX && !parent)
        return;
    buf_append_str(out,
                   least > NEAR_MAX ? "\n\nAvailable commands:\n" : "\n\nDid you mean this?\n");
    for (const struct command *c = NULL; (c = command_next(p, c));) {
        if (least > NEAR_MAX ? command_is_below(c, parent)
                             : suggestion_distance(c, parent, word) == least)
            buf_printf(out, "\t%s\n", c->path + (parent ? strlen(parent->path) + 1 : 0));
    }
}

void help_options(const struct program *p, struct buf *out)
{
    struct flag_values all = {0};
    flag_values_add(&all, p->flags, p->flags_n);
    buf_append_str(out, "The following options can be passed to any command:\n\n");
    flags_usage(&all, out);
    flag_values_fini(&all);
}
