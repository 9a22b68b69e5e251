#include "cmd/common/ctl_hint.h"

#include "cmd/ctl/ctl.h"
#include "core/base/mem.h"
#include "core/text/shell_quote.h"

#include <stdlib.h>

/* Like command_find, but argv stays unchanged. */
static const struct command *find(const struct program *p, int argc, char *const *argv,
                                  const char **unknown)
{
    const struct command *found = NULL;
    char **words = mem_calloc((size_t)argc + 1, sizeof(*words));
    memcpy(words, argv, (size_t)argc * sizeof(*argv));
    enum rc rc = command_find(p, &argc, words, &found, unknown);
    free(words);
    return rc == RC_OK ? found : NULL;
}

/* `moat ctl` accepts abbreviations, but `moat vers` more likely means `moat version`. */
static bool begins_own_command(const struct program *moat, const char *word)
{
    for (const struct command *c = NULL; (c = command_next(moat, c));)
        if (slice_has_prefix(slice_str(c->path), slice_str(word)))
            return true;
    return false;
}

/* "--" begins another program's command line, and "-u" is the v2 form of --user. */
static bool may_lead_to_secret(const char *word)
{
    if (strchr(word, '@') || strcmp(word, "--") == 0 || strncmp(word, "-u", 2) == 0)
        return true;
    return *word == '-' &&
           (strstr(word, "user") || strstr(word, "password") || strstr(word, "token"));
}

/* Standard error is often logged, so the hint must not repeat a password, a token or a value. */
static bool may_have_secret(const struct command *c, int argc, char *const *argv)
{
    static const char *const prefixes[] = {"elect", "lock", "put", "user "};
    for (int i = 0; i < argc; i++)
        if (may_lead_to_secret(argv[i]))
            return true;
    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
        if (slice_has_prefix(slice_str(c->path), slice_str(prefixes[i])))
            return true;
    return false;
}

static void append_words(int argc, char *const *argv, struct buf *out)
{
    for (int i = 0; i < argc; i++) {
        AUTO(mem_free_at) char *quoted = shell_word(argv[i]);
        buf_printf(out, " %s", quoted);
    }
}

PRINTF(1, 2) static void report(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    cli_print_escaped("moat: ", fmt, args);
    va_end(args);
}

bool ctl_hint_print(const struct program *moat, int argc, char *const *argv)
{
    const char *word = NULL;
    const char *unused = NULL;
    AUTO(buf_fini) struct buf hint = {0};
    if (find(moat, argc, argv, &word) || !word || begins_own_command(moat, word))
        return false;
    const struct command *meant = find(&ctl_program, argc, argv, &unused);
    if (!meant)
        return false;
    buf_printf(&hint, "unknown command \"%s\" for \"moat\"\n\nDid you mean this?\n\tmoat ctl",
               word);
    if (may_have_secret(meant, argc, argv))
        buf_printf(&hint, " %s ...", meant->path);
    else
        append_words(argc, argv, &hint);
    for (const struct command *c = NULL; (c = command_next(moat, c));)
        if (strcmp(command_name(c), word) == 0)
            buf_printf(&hint, "\n\tmoat %s", c->path);
    buf_append_u8(&hint, '\0');
    report("%s\n\nRun 'moat ctl --help' for usage.", (const char *)hint.p);
    return true;
}
