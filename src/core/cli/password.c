#include "core/cli/password.h"

#include "core/base/secret.h"
#include "core/base/text.h"
#include "core/cli/prompt.h"
#include "core/text/utf8.h"

#include <unistd.h>

static enum rc too_long(struct err *err)
{
    return err_set(err, RC_LIMIT, "the password is too long: the limit is %d bytes",
                   PASSWORD_BYTES_MAX);
}

enum rc password_read(struct input *input, struct arena *arena, struct slice *out, struct err *err)
{
    AUTO(secret_buf_fini) struct buf line = {0};
    struct err why = {0};
    secret_buf_reserve(&line, PASSWORD_BYTES_MAX + 1);
    enum rc rc = input_line(input, true, PASSWORD_BYTES_MAX, &line, &why);
    if (rc == RC_OK && !utf8_valid(buf_slice(&line)))
        return err_set(err, RC_INVALID, "the password on standard input is not valid UTF-8");
    *out = arena_copy(arena, text_trim_blanks(buf_slice(&line)));
    if (rc == RC_LIMIT)
        return too_long(err);
    if (rc == RC_END)
        return err_set(err, rc, "cannot read the password from standard input");
    return rc == RC_OK ? rc : err_set(err, rc, "%s", why.text);
}

enum rc password_ask(struct input *input, const char *prompt, struct arena *arena,
                     struct slice *out, struct err *err)
{
    char text[PASSWORD_BYTES_MAX + 1];
    size_t n = 0;
    if (!isatty(STDIN_FILENO))
        return password_read(input, arena, out, err);
    enum rc rc = prompt_secret(prompt, text, sizeof(text), &n);
    if (rc == RC_NOT_FOUND)
        return err_set(err, rc, "cannot prompt for the password: there is no terminal");
    *out = arena_copy(arena, text_trim_blanks(slice_of(text, n)));
    secret_wipe(text, sizeof(text));
    if (n == sizeof(text))
        return too_long(err);
    return rc == RC_OK ? rc : err_set(err, rc, "cannot read the password from the terminal");
}
