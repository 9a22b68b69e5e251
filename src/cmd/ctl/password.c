/* password - reads a password from the terminal or from a pipe.
 *
 * Surrounding white space is removed, as in etcdctl. Unlike etcdctl, this code rejects an empty
 * password. An empty password usually comes from an unset variable or a missing file, and would let
 * anyone log in as that user. */
#include "core/cli/password.h"
#include "cmd/ctl/inner.h"

#include <stdio.h>
#include <unistd.h>

int ctl_ask_password(struct ctl *ctl, const char *prompt, struct slice *out)
{
    struct err err = {0};
    if (prompt && !isatty(STDIN_FILENO))
        printf("%s\n", prompt);
    if (password_ask(&ctl->input, prompt, &ctl->arena, out, &err) != RC_OK)
        return cli_fail(EXIT_ERROR, "%s", err.text);
    return EXIT_OK;
}

int ctl_read_password(struct ctl *ctl, struct slice *out)
{
    struct err err = {0};
    if (password_read(&ctl->input, &ctl->arena, out, &err) != RC_OK)
        return cli_fail(EXIT_ERROR, "%s", err.text);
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
