#include "core/cli/command.h"

const struct command *command_next(const struct program *p, const struct command *c)
{
    if (p->commands_n == 0)
        return NULL;
    const char *first = (const char *)p->commands;
    const char *next = c ? (const char *)c + p->row_size : first;
    return next < first + p->commands_n * p->row_size ? (const void *)next : NULL;
}

const struct command *command_at(const struct program *p, const char *path)
{
    const struct command *c = NULL;
    while ((c = command_next(p, c)) && strcmp(c->path, path) != 0)
        ;
    return c;
}

const char *command_name(const struct command *c)
{
    const char *space = strrchr(c->path, ' ');
    return space ? space + 1 : c->path;
}

bool command_is_below(const struct command *child, const struct command *parent)
{
    size_t n = parent ? strlen(parent->path) : 0;
    const char *rest = child->path;
    if (parent) {
        if (strncmp(rest, parent->path, n) != 0 || rest[n] != ' ')
            return false;
        rest += n + 1;
    }
    return !strchr(rest, ' ');
}

bool command_is_parent(const struct program *p, const struct command *c)
{
    for (const struct command *child = NULL; (child = command_next(p, child));) {
        if (command_is_below(child, c))
            return true;
    }
    return false;
}

const struct command *command_parent(const struct program *p, const struct command *c)
{
    const struct command *parent = NULL;
    while ((parent = command_next(p, parent)) && !command_is_below(c, parent))
        ;
    return parent;
}

static const struct command *below(const struct program *p, const struct command *parent,
                                   const char *word)
{
    const struct command *found = NULL;
    size_t matches = 0;
    for (const struct command *c = NULL; (c = command_next(p, c));) {
        if (!command_is_below(c, parent))
            continue;
        if (strcmp(command_name(c), word) == 0)
            return c;
        if (p->etcds && !c->own && strncmp(command_name(c), word, strlen(word)) == 0) {
            found = c;
            matches++;
        }
    }
    return matches == 1 ? found : NULL;
}

/* Return whether the option `word` consumes the next word as its value. An unknown option may
 * belong to a subcommand, and is assumed to have a value, as in spf13/cobra's stripFlags. */
static bool takes_next(struct flag_values *known, const char *word)
{
    const struct flag_value *v = NULL;
    if (strchr(word, '='))
        return false;
    if (word[1] == '-')
        v = flag_find(known, slice_str(word + 2));
    else if (word[2])
        return false;
    else
        v = flag_find_letter(known, word[1]);
    return !v || v->flag->type != FLAG_BOOL;
}

/* Return the index of the first word that is neither an option nor an option's value, or argc if
 * there is none. */
static int first_word(const struct program *p, const struct command *at, int argc, char **argv)
{
    struct flag_values known = {0};
    int i = 0;
    command_flags(p, at, &known);
    while (i < argc && strcmp(argv[i], "--") != 0) {
        if (argv[i][0] != '-' || !argv[i][1]) {
            if (argv[i][0])
                break;
        } else if (takes_next(&known, argv[i])) {
            i++;
        }
        i++;
    }
    bool found = i < argc && strcmp(argv[i], "--") != 0;
    flag_values_fini(&known);
    return found ? i : argc;
}

enum rc command_find(const struct program *p, int *argc, char **argv, const struct command **out,
                     const char **word)
{
    const struct command *at = NULL;
    while (command_is_parent(p, at)) {
        int i = first_word(p, at, *argc, argv);
        if (i == *argc)
            break;
        const struct command *next = below(p, at, argv[i]);
        if (!next && at)
            break;
        if (!next) {
            *word = argv[i];
            return RC_NOT_FOUND;
        }
        at = next;
        memmove(&argv[i], &argv[i + 1], (size_t)(*argc - i) * sizeof(*argv));
        --*argc;
    }
    *out = at;
    return RC_OK;
}

const char *command_first_word(const struct program *p, const struct command *c, int argc,
                               char **argv)
{
    int i = first_word(p, c, argc, argv);
    return i < argc ? argv[i] : NULL;
}

void command_flags(const struct program *p, const struct command *c, struct flag_values *values)
{
    static const struct flag help = {"help", FLAG_BOOL, NULL, NULL, 'h'};
    for (const struct command *at = c; at; at = command_parent(p, at))
        if (at == c || !at->runs_alone)
            flag_values_add(values, at->flags, at->flags_n);
    flag_values_add(values, p->flags, p->flags_n);
    flag_values_add(values, &help, 1);
}
