/* password - reads a password from the terminal or from a pipe.
 *
 * Surrounding white space is removed, as in etcdctl. Unlike etcdctl, this code rejects an empty
 * password. It usually comes from an unset variable or a missing file, and would let anyone log in
 * as that user. */
#include "cmd/ctl/inner.h"
#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/cli/prompt.h"
#include "core/text/utf8.h"

#include <stdio.h>
#include <unistd.h>

#define PASSWORD_MAX 1024

static int too_long(const struct ctl *ctl)
{
    return ctl_fail(ctl, EXIT_ERROR, "the password is too long: the limit is %d bytes",
                    PASSWORD_MAX);
}

/* A line out of a pipe or a file, as a script gives it. */
static int read_piped(struct ctl *ctl, struct slice *out)
{
    struct buf line = {0};
    struct err err = {0};
    enum rc rc = input_line(&ctl->input, true, PASSWORD_MAX, &line, &err);
    if (rc == RC_OK && !utf8_valid(buf_slice(&line)))
        rc = err_set(&err, RC_INVALID, "the password on standard input is not valid UTF-8");
    *out = arena_copy(&ctl->arena, text_trim_blanks(buf_slice(&line)));
    secret_buf_fini(&line);
    if (rc == RC_LIMIT)
        return too_long(ctl);
    if (rc == RC_END)
        return ctl_fail(ctl, EXIT_ERROR, "cannot read the password from standard input");
    return rc == RC_OK ? EXIT_OK : ctl_fail(ctl, EXIT_ERROR, "%s", err.text);
}

int ctl_ask_password(struct ctl *ctl, const char *prompt, struct slice *out)
{
    char text[PASSWORD_MAX + 1];
    size_t n = 0;
    if (!isatty(STDIN_FILENO)) {
        if (prompt)
            printf("%s\n", prompt);
        return read_piped(ctl, out);
    }
    enum rc rc = prompt_secret(prompt, text, sizeof(text), &n);
    if (rc == RC_NOT_FOUND)
        return ctl_fail(ctl, EXIT_ERROR, "cannot prompt for the password: there is no terminal");
    *out = arena_copy(&ctl->arena, text_trim_blanks(slice_of(text, n)));
    secret_wipe(text, sizeof(text));
    if (n == sizeof(text))
        return too_long(ctl);
    return rc == RC_OK ? EXIT_OK
                       : ctl_fail(ctl, EXIT_ERROR, "cannot read the password from the terminal");
}

int ctl_read_password(struct ctl *ctl, struct slice *out)
{
    int code = read_piped(ctl, out);
    if (code != EXIT_OK)
        return code;
    if (out->n == 0)
        return cli_fail(EXIT_BAD_ARGS, "empty password: the first line of standard input is blank");
    for (size_t i = 0; i < out->n; i++)
        if (out->p[i] <= ' ')
            return cli_fail(
                EXIT_BAD_ARGS,
                "the password contains whitespace, and etcdctl would truncate the password there: "
                "omit --interactive=false and supply the password twice, on two lines");
    if (out->n > 1 && out->p[0] == out->p[out->n - 1] && strchr("\"'", out->p[0]))
        ctl_explain(ctl,
                    "the quotation marks around the password are treated as part of the password");
    return EXIT_OK;
}
