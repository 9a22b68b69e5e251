#include "setup/command/setup.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "core/cli/progress.h"
#include "core/cli/prompt.h"
#include "core/os/clock.h"
#include "core/text/shell_quote.h"
#include "setup/profile/places.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

int setup_end(struct setup *s, enum rc rc)
{
    fflush(stdout);
    if (rc != RC_OK) {
        const char *error = s->err.text[0] ? s->err.text : rc_text(rc);
        output_failure(error, buf_slice(&s->advice));
        (void)cli_fail(1, "%s", error);
        cli_print(&s->advice, stderr);
    } else {
        output_result(&s->result, s->changed);
    }
    setup_free(s);
    return rc != RC_OK;
}

void setup_free(struct setup *s)
{
    buf_fini(&s->advice);
    arena_wipe(&s->arena);
    arena_fini(&s->arena);
}

char *setup_text(struct setup *s, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *text = mem_vprintf(fmt, args);
    va_end(args);
    return arena_string(&s->arena, slice_str(text));
}

const char *setup_word(struct setup *s, const char *word)
{
    AUTO(mem_free_at) char *quoted = shell_word(word);
    return arena_string(&s->arena, slice_str(quoted));
}

static PRINTF(1, 0) char *format_escaped(const char *fmt, va_list args)
{
    AUTO(mem_free_at) char *raw = mem_vprintf(fmt, args);
    return text_shown(slice_str(raw));
}

void setup_say(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *line = format_escaped(fmt, args);
    va_end(args);
    progress_clear();
    puts(line);
    fflush(stdout);
}

void setup_advise(struct setup *s, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    AUTO(mem_free_at) char *line = format_escaped(fmt, args);
    va_end(args);
    buf_printf(&s->advice, "%s\n", line);
}

enum rc setup_confirm(struct setup *s, const char *question)
{
    enum rc rc = output_is_due() ? RC_NOT_FOUND : prompt_confirm(question);
    if (rc == RC_NOT_FOUND) {
        setup_advise(s, "%s To confirm, run:", question);
        setup_advise(s, "  %s", setup_command(s, "yes", NULL));
        return err_set(&s->err, RC_CANCELED, "nothing was changed, because --yes is missing");
    }
    return rc == RC_OK ? RC_OK : err_set(&s->err, RC_CANCELED, "canceled; nothing was changed");
}

void setup_forget(struct setup *s)
{
    s->err = (struct err){0};
    buf_clear(&s->advice);
}

static void append_flag(struct setup *s, const struct flag_value *v, struct buf *out)
{
    const char *name = v->flag->name;
    if (v->flag->type == FLAG_BOOL)
        buf_printf(out, " --%s%s", name, v->boolean ? "" : "=false");
    else if (v->flag->type == FLAG_DURATION)
        buf_printf(out, " --%s %llds", name, (long long)(v->number / 1000000000));
    else if (v->flag->type == FLAG_STRINGS)
        for (size_t i = 0; i < v->list_n; i++)
            buf_printf(out, " --%s %s", name, setup_word(s, v->list[i]));
    else
        buf_printf(out, " --%s %s", name, setup_word(s, flag_value_text(v, &s->arena)));
}

const char *setup_command(struct setup *s, const char *flag, const char *value)
{
    return setup_command_with(s, (const char *const[]){flag, value, NULL});
}

static const char *edit_command(struct setup *s, const char *const *pairs, const char *dropped)
{
    const struct cli *cli = s->cli;
    AUTO(buf_fini) struct buf line = {0};
    buf_printf(&line, "moat %s", cli->command->path);
    for (size_t i = 0; i < cli->flags.n; i++) {
        bool kept = cli->flags.v[i].changed && strcmp(cli->flags.v[i].flag->name, dropped) != 0;
        for (const char *const *pair = pairs; pair[0]; pair += 2)
            kept = kept && strcmp(cli->flags.v[i].flag->name, pair[0]) != 0;
        if (kept)
            append_flag(s, &cli->flags.v[i], &line);
    }
    for (; pairs[0]; pairs += 2)
        buf_printf(&line, " --%s%s%s", pairs[0], pairs[1] ? " " : "",
                   pairs[1] ? setup_word(s, pairs[1]) : "");
    /* The token comes last, so that the flags are visible before its many lines. */
    for (size_t i = 0; i < cli->args.n; i++)
        buf_printf(&line, " %s", setup_word(s, cli->args.v[i]));
    return arena_string(&s->arena, buf_slice(&line));
}

const char *setup_command_with(struct setup *s, const char *const *pairs)
{
    return edit_command(s, pairs, "");
}

const char *setup_command_without(struct setup *s, const char *flag)
{
    return edit_command(s, (const char *const[]){NULL}, flag);
}

bool setup_can_write(struct setup *s, const char *dir)
{
    AUTO(mem_free_at) char *absolute = places_absolute(dir);
    char *path = setup_text(s, "%s/", absolute);
    while (access(path, W_OK | X_OK) != 0) {
        path[strlen(path) - 1] = '\0';
        char *slash = strrchr(path, '/');
        if (errno != ENOENT || !slash)
            return false;
        slash[1] = '\0';
    }
    return true;
}

const char *setup_new_dir(struct setup *s, const char *name)
{
    AUTO(mem_free_at) char *state = places_state_dir();
    return !state || setup_can_write(s, name) ? name : setup_text(s, "%s/%s", state, name);
}

const char *setup_free_path(struct setup *s, const char *path)
{
    struct stat st;
    const char *name = setup_text(s, "%s.old", path);
    for (unsigned i = 2; lstat(name, &st) == 0; i++)
        name = setup_text(s, "%s.old%u", path, i);
    return name;
}

const char *setup_program(struct setup *s)
{
    AUTO(mem_free_at) char *path = realpath("/proc/self/exe", NULL);
    return setup_text(s, "%s", path ? path : program_invocation_name);
}

const char *setup_time_until(struct setup *s, int64_t at_s)
{
    long long left_s = at_s - os_clock_wall_ms() / 1000;
    long long minutes = (left_s + 30) / 60;
    if (minutes < 2)
        return setup_text(s, "%lld seconds", left_s > 0 ? left_s : 0);
    if (minutes == 60)
        return "an hour";
    return minutes < 120 ? setup_text(s, "%lld minutes", minutes)
                         : setup_text(s, "%lld hours", minutes / 60);
}

void setup_sleep_ms(unsigned ms)
{
    (void)usleep(ms * 1000);
}
