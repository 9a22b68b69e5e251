#include "pki/etcdca/passphrase.h"

#include "core/base/secret.h"
#include "core/cli/prompt.h"

#include <stdio.h>
#include <unistd.h>

#define PASSPHRASE_MAX 1024 /* bytes, including the terminating NUL */

enum rc passphrase_from_text(struct slice text, struct buf *out, struct err *err)
{
    if (text.n >= PASSPHRASE_MAX || slice_has_byte(text, 0))
        return err_set(err, RC_INVALID,
                       "A passphrase must be at most %d bytes long and must not contain NUL bytes.",
                       PASSPHRASE_MAX - 1);
    secret_buf_reserve(out, text.n + 1);
    buf_append_slice(out, text);
    buf_append_u8(out, '\0');
    return RC_OK;
}

/* Read one byte at a time, so that no input after the line is consumed. The next line may be the
 * answer to the next prompt. */
static enum rc read_line(char *text, size_t max, size_t *n)
{
    for (*n = 0; *n < max; ++*n) {
        if (read(STDIN_FILENO, text + *n, 1) != 1)
            return *n > 0 ? RC_OK : RC_NOT_FOUND;
        if (text[*n] == '\n')
            break;
    }
    return RC_OK;
}

enum rc passphrase_ask(const char *prompt, struct buf *out, struct err *err)
{
    char text[PASSPHRASE_MAX + 1] = "";
    size_t n = 0;
    enum rc rc;
    if (isatty(STDIN_FILENO)) {
        rc = prompt_secret(prompt, text, sizeof(text), &n);
    } else {
        fputs(prompt, stderr);
        rc = read_line(text, sizeof(text), &n);
        fputc('\n', stderr);
    }
    if (rc != RC_OK)
        return err_set(
            err, rc,
            "No passphrase was given. Pass one with --passphrase, or --passphrase \"\" for none.");
    while (n > 0 && (text[n - 1] == '\n' || text[n - 1] == '\r'))
        n--;
    rc = passphrase_from_text(slice_of(text, n), out, err);
    secret_wipe(text, sizeof(text));
    return rc;
}

enum rc passphrase_new(struct buf *out, struct err *err)
{
    AUTO(secret_buf_fini) struct buf again = {0};
    enum rc rc = passphrase_ask("Enter passphrase (empty for no passphrase): ", out, err);
    if (rc == RC_OK)
        rc = passphrase_ask("Enter same passphrase again: ", &again, err);
    if (rc == RC_OK && !slice_eq(buf_slice(out), buf_slice(&again)))
        rc = err_set(err, RC_INVALID, "The passphrases do not match. Nothing was changed.");
    return rc;
}
