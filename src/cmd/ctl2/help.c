/* help - generates help text from the command table, in the layout of the v2 etcdctl. */
#include "cmd/ctl2/inner.h"

#include <stdio.h>

#define LEFT_MAX 64 /* buffer size for the left column, such as "--output value, -o value" */

static int spell(const struct flag *f, char out[LEFT_MAX])
{
    const char *value = f->type == FLAG_BOOL ? "" : " value";
    const char *dashes = f->name[1] ? "--" : "-";
    if (f->letter)
        return snprintf(out, LEFT_MAX, "%s%s%s, -%c%s", dashes, f->name, value, f->letter, value);
    return snprintf(out, LEFT_MAX, "%s%s%s", dashes, f->name, value);
}

static void print_options(const char *title, const struct flag *flags, size_t n, bool with_help)
{
    static const struct flag help = {"help", FLAG_BOOL, NULL, "print this help", 'h'};
    char left[LEFT_MAX];
    int width = 0;
    if (n + with_help > 0)
        printf("\n%s:\n", title);
    for (size_t i = 0; i < n + with_help; i++) {
        int len = spell(i < n ? &flags[i] : &help, left);
        width = len > width ? len : width;
    }
    for (size_t i = 0; i < n + with_help; i++) {
        const struct flag *f = i < n ? &flags[i] : &help;
        (void)spell(f, left);
        printf("   %-*s  %s", width, left, f->help);
        if (f->initial)
            printf(" (default: %s)", f->initial);
        putchar('\n');
    }
}

static void print_commands(const struct command *parent)
{
    const struct command *c = NULL;
    int width = 0;
    while ((c = command_next(&ctl2_program, c)))
        if (command_is_below(c, parent) && (int)strlen(command_name(c)) > width)
            width = (int)strlen(command_name(c));
    printf("\nCOMMANDS:\n");
    while ((c = command_next(&ctl2_program, c)))
        if (command_is_below(c, parent))
            printf("   %-*s  %s\n", width, command_name(c), c->brief);
    if (!parent)
        printf("   %-*s  %s\n", width, "help, h", "Prints help about a command");
}

void ctl2_help(const char *name, const struct command *about)
{
    static const char rest[] = "command [command options] [arguments...]";
    if (!about) {
        printf("NAME:\n   %s - %s\n\nUSAGE:\n   %s [global options] %s\n\nVERSION:\n   %s\n", name,
               ctl2_program.about, name, rest, CTL2_VERSION);
        print_commands(NULL);
        print_options("GLOBAL OPTIONS", ctl2_program.flags, ctl2_program.flags_n, true);
        return;
    }
    bool parent = command_is_parent(&ctl2_program, about);
    const char *args = parent ? rest : about->args;
    printf("NAME:\n   %s %s - %s\n\nUSAGE:\n   %s %s%s%s%s\n", name, about->path, about->brief,
           name, about->path, about->flags_n ? " [command options]" : "", args ? " " : "",
           args ? args : "");
    if (about->text)
        printf("\nDESCRIPTION:\n   %s\n", about->text);
    if (parent)
        print_commands(about);
    print_options("OPTIONS", about->flags, about->flags_n, parent);
}
