#include "core/cli/completion.h"

#include "core/base/mem.h"
#include "core/base/must.h"

#include <stdlib.h>

const char *const completion_shells[] = {"bash", "zsh", "fish", "powershell", NULL};

struct completion_node {
    char *path;
    struct buf words; /* one line per word: the word, a tab, and its help text */
};

void completion_path(struct completion *s, const char *root, const char *path)
{
    char *whole = mem_printf("%s%s%s", root, *root && *path ? " " : "", path);
    for (size_t i = 0; i < s->n; i++) {
        struct completion_node node = s->v[i];
        if (strcmp(node.path, whole) != 0)
            continue;
        memmove(&s->v[i], &s->v[i + 1], (s->n - i - 1) * sizeof(node));
        s->v[s->n - 1] = node;
        free(whole);
        return;
    }
    s->v = mem_realloc(s->v, (s->n + 1) * sizeof(*s->v));
    s->v[s->n++] = (struct completion_node){whole, {0}};
}

/* Consume the next line, and split it into the word and its help text. */
static bool next_word(struct slice *lines, struct slice *word, struct slice *help)
{
    const uint8_t *tab = lines->n ? memchr(lines->p, '\t', lines->n) : NULL;
    const uint8_t *end = tab ? memchr(tab, '\n', lines->n - (size_t)(tab - lines->p)) : NULL;
    if (!end)
        return false;
    *word = slice_of(lines->p, (size_t)(tab - lines->p));
    *help = slice_of(tab + 1, (size_t)(end - tab) - 1);
    *lines = slice_skip(*lines, (size_t)(end - lines->p) + 1);
    return true;
}

void completion_word(struct completion *s, const char *word, const char *help)
{
    must(s->n > 0);
    struct buf *all = &s->v[s->n - 1].words;
    struct slice lines = buf_slice(all);
    struct slice known;
    struct slice its_help;
    while (next_word(&lines, &known, &its_help))
        if (slice_eq(known, slice_str(word)))
            return;
    buf_printf(all, "%s\t%s\n", word, help ? help : "");
}

void completion_flag(struct completion *s, const char *name, const char *help)
{
    AUTO(mem_free_at) char *word = mem_printf("--%s", name);
    completion_word(s, word, help);
}

void completion_program(struct completion *s, const char *root, const struct program *p)
{
    const struct command *at = NULL; /* NULL stands for the program itself */
    do {
        struct flag_values known = {0};
        if (at && at->reads == READS_NOTHING)
            continue;
        completion_path(s, root, at ? at->path : "");
        for (const struct command *c = NULL; (c = command_next(p, c));)
            if (command_is_below(c, at))
                completion_word(s, command_name(c), c->brief);
        for (size_t i = 0; at && at->choices && at->choices[i]; i++)
            completion_word(s, at->choices[i], NULL);
        command_flags(p, at, &known);
        for (size_t i = 0; i < known.n; i++)
            completion_flag(s, known.v[i].flag->name, known.v[i].flag->help);
        flag_values_fini(&known);
    } while ((at = command_next(p, at)));
}

void completion_fini(struct completion *s)
{
    for (size_t i = 0; i < s->n; i++) {
        free(s->v[i].path);
        buf_fini(&s->v[i].words);
    }
    free(s->v);
    *s = (struct completion){0};
}

/* Append the text in single quotes. `apostrophe` is the shell's escape sequence for a single
 * quote. */
static void quote(struct slice text, const char *apostrophe, struct buf *out)
{
    buf_append_u8(out, '\'');
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == '\'')
            buf_append_str(out, apostrophe);
        else
            buf_append_u8(out, text.p[i]);
    }
    buf_append_u8(out, '\'');
}

/* Append the node's words without their help texts. Each word except the first is preceded by
 * `before`, and each word except the last is followed by `after`. */
static void words(const struct completion_node *node, const char *before, const char *after,
                  struct buf *out)
{
    struct slice lines = buf_slice(&node->words);
    struct slice word;
    struct slice help;
    for (size_t i = 0; next_word(&lines, &word, &help); i++) {
        buf_append_str(out, i ? before : "");
        buf_append_slice(out, word);
        buf_append_str(out, lines.n ? after : "");
    }
}

/* Write the script for bash, which zsh also runs through bashcompinit. The script avoids the
 * variable name $path, which is special in zsh. */
static void bourne(const struct completion *s, const struct completion_name *names, size_t names_n,
                   struct buf *out)
{
    buf_append_str(out, "_moat_words()\n{\n    case $1 in\n");
    for (size_t i = 0; i < s->n; i++) {
        buf_printf(out, "        '%s') echo '", s->v[i].path);
        words(&s->v[i], "", " ", out);
        buf_append_str(out, "' ;;\n");
    }
    buf_append_str(out, "        *) return 1 ;;\n    esac\n}\n"
                        "_moat()\n{\n    local at=\"\" next i\n    case ${COMP_WORDS[0]##*/} in\n");
    for (size_t i = 0; i < names_n; i++)
        buf_printf(out, "        %s) at='%s' ;;\n", names[i].name, names[i].path);
    buf_append_str(out, "    esac\n"
                        "    for ((i = 1; i < COMP_CWORD; i++)); do\n"
                        "        next=\"${at:+$at }${COMP_WORDS[i]}\"\n"
                        "        _moat_words \"$next\" >/dev/null && at=$next\n"
                        "    done\n"
                        "    COMPREPLY=($(compgen -W \"$(_moat_words \"$at\")\" -- "
                        "\"${COMP_WORDS[COMP_CWORD]}\"))\n"
                        "}\n"
                        "complete -o default -F _moat");
    for (size_t i = 0; i < names_n; i++)
        buf_printf(out, " %s", names[i].name);
    buf_append_u8(out, '\n');
}

static void fish(const struct completion *s, const struct completion_name *names, size_t names_n,
                 struct buf *out)
{
    buf_append_str(out, "function __moat_words\n    switch \"$argv\"\n");
    for (size_t i = 0; i < s->n; i++) {
        struct slice lines = buf_slice(&s->v[i].words);
        struct slice word;
        struct slice help;
        buf_printf(out, "        case '%s'\n            printf '%%s\\t%%s\\n'", s->v[i].path);
        while (next_word(&lines, &word, &help)) {
            buf_printf(out, " %.*s ", (int)word.n, (const char *)word.p);
            quote(help, "\\'", out);
        }
        buf_append_u8(out, '\n');
    }
    buf_append_str(out, "        case '*'\n            return 1\n    end\nend\n"
                        "function __moat_complete\n"
                        "    set -l typed (commandline -opc)\n"
                        "    set -l path\n"
                        "    switch (string replace -r '.*/' '' -- $typed[1])\n");
    for (size_t i = 0; i < names_n; i++)
        buf_printf(out, "        case %s\n            set path %s\n", names[i].name, names[i].path);
    buf_append_str(out, "    end\n"
                        "    set -e typed[1]\n"
                        "    for word in $typed\n"
                        "        __moat_words $path $word >/dev/null; and set path $path $word\n"
                        "    end\n"
                        "    __moat_words $path\n"
                        "end\n");
    for (size_t i = 0; i < names_n; i++)
        buf_printf(out, "complete -c %s -a '(__moat_complete)'\n", names[i].name);
}

static void powershell(const struct completion *s, const struct completion_name *names,
                       size_t names_n, struct buf *out)
{
    buf_append_str(out, "Register-ArgumentCompleter -Native -CommandName ");
    for (size_t i = 0; i < names_n; i++)
        buf_printf(out, "%s%s", i ? ", " : "", names[i].name);
    buf_append_str(out, " -ScriptBlock {\n"
                        "    param($word, $tree, $position)\n"
                        "    $words = @{\n");
    for (size_t i = 0; i < s->n; i++) {
        buf_printf(out, "        '%s' = '", s->v[i].path);
        words(&s->v[i], "'", "',", out);
        buf_append_str(out, "'\n");
    }
    buf_append_str(out,
                   "    }\n    $path = switch (Split-Path -Leaf $tree.CommandElements[0]) {\n");
    for (size_t i = 0; i < names_n; i++)
        buf_printf(out, "        '%s' { '%s' }\n", names[i].name, names[i].path);
    buf_append_str(out,
                   "    }\n"
                   "    foreach ($element in $tree.CommandElements | Select-Object -Skip 1) {\n"
                   "        $next = \"$path $element\".Trim()\n"
                   "        if (\"$element\" -ne $word -and $words.ContainsKey($next)) {\n"
                   "            $path = $next\n"
                   "        }\n"
                   "    }\n"
                   "    $words[\"$path\"] | Where-Object { $_ -like \"$word*\" }\n"
                   "}\n");
}

bool completion_script(const struct completion *s, const char *shell,
                       const struct completion_name *names, size_t names_n, struct buf *out)
{
    bool zsh = strcmp(shell, "zsh") == 0;
    if (zsh) {
        buf_append_str(out, "#compdef");
        for (size_t i = 0; i < names_n; i++)
            buf_printf(out, " %s", names[i].name);
        buf_append_str(out, "\nautoload -U +X bashcompinit && bashcompinit\n");
    }
    if (zsh || strcmp(shell, "bash") == 0)
        bourne(s, names, names_n, out);
    else if (strcmp(shell, "fish") == 0)
        fish(s, names, names_n, out);
    else if (strcmp(shell, "powershell") == 0)
        powershell(s, names, names_n, out);
    else
        return false;
    /* zsh may load this script from $fpath at the first press of Tab. The script must then also
     * perform that completion. */
    if (zsh)
        buf_append_str(out, "[[ $funcstack[1] == _* ]] && _bash_complete -o default -F _moat\n");
    return true;
}
