#include "ssh/client/pin.h"

#include "core/base/base64.h"
#include "core/base/mem.h"
#include "core/base/text.h"

#define BLANKS  " \t\r\n"
#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
#define SHA256  "SHA256:"
#define SHOWN   12 /* bytes shown on each side of an invalid character */
#define WANTED                                                                                     \
    "use the second field of the server's /etc/ssh/ssh_host_ed25519_key.pub, or of a hub's "       \
    "/etc/moat/hub/host_key.pub"

/* In text such as "ssh-ed25519 AAAA... comment", return the word after the key type, NUL-terminated
 * in place. If there is no key type, return the whole text. */
static char *find_base64(char *text)
{
    for (char *word = text; *word;) {
        size_t n = strcspn(word, BLANKS);
        char *next = word + n + strspn(word + n, BLANKS);
        if (*next && ssh_key_type_find(slice_of(word, n), false)) {
            next[strcspn(next, BLANKS)] = '\0';
            return next;
        }
        word = next;
    }
    return text;
}

/* Decode base64. The padding is optional. */
static enum rc decode(const char *text, struct buf *out, struct err *err)
{
    size_t at = strspn(text, LETTERS);
    if (text[at + strspn(text + at, "=")] == '\0') {
        if (base64_decode(slice_of(text, at), out) == RC_OK)
            return RC_OK;
        at--; /* the length is invalid, so report the last character */
    }
    size_t before = at < SHOWN ? at : SHOWN;
    return err_set(err, RC_MALFORMED,
                   "illegal base64 data at input byte %zu, between \"%.*s\" and \"%.*s\"", at,
                   (int)before, text + at - before, SHOWN, text + at);
}

static enum rc parse_fingerprint(const char *text, struct pin *out, struct err *err)
{
    AUTO(buf_fini) struct buf hash = {0};
    enum rc rc = decode(text + strlen(SHA256), &hash, err);
    if (rc != RC_OK || strcspn(text, "=") != SSH_FINGERPRINT_MAX - 1)
        return err_set(err, RC_MALFORMED, "a fingerprint must have 43 characters after " SHA256);
    *out = (struct pin){0};
    memcpy(out->fingerprint, text, SSH_FINGERPRINT_MAX - 1);
    return RC_OK;
}

static enum rc parse_key(char *text, struct pin *out, struct err *err)
{
    AUTO(buf_fini) struct buf blob = {0};
    struct ssh_key key;
    enum rc rc = decode(find_base64(text), &blob, err);
    if (rc == RC_OK)
        rc = ssh_key_parse(buf_slice(&blob), &key, err);
    if (rc == RC_OK) {
        out->type = key.type;
        ssh_key_fingerprint(&key, out->fingerprint);
    }
    return rc;
}

enum rc pin_parse(const char *text, struct pin *out, struct err *err)
{
    struct slice trimmed = text_trim(slice_str(text));
    AUTO(mem_free_at) char *copy = mem_printf("%.*s", (int)trimmed.n, (const char *)trimmed.p);
    struct err why = {0};
    enum rc rc = slice_has_prefix(trimmed, SLICE_LIT(SHA256)) ? parse_fingerprint(copy, out, &why)
                                                              : parse_key(copy, out, &why);
    return rc == RC_OK ? RC_OK : err_set(err, rc, "invalid known_hosts key: %s; " WANTED, why.text);
}
