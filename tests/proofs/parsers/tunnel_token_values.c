/* The names, addresses and keys in a "moat2." token, for strings of any length. address.c,
 * ssh_key.c and ssh_key_line.c prove the parsers that these checks call. */
#include "lib/arena.h"
#include "lib/streams_address.h"
#include "lib/text.h"

STUBS(address_parse);

#include "ssh/enrol/records.c"

static struct address address;

/* The name in a struct address does not end where its object ends. */
size_t strspn(const char *s, const char *set)
{
    CHECK(is_string(set) && (s == address.name ? is_address(&address) : is_string(s)));
    return any_up_to(s == address.name ? ADDRESS_NAME_MAX - 1 : room_at(s) - 1);
}

char *strpbrk(const char *s, const char *set)
{
    return any_bool() ? (char *)s + strspn(s, set) : NULL;
}

const char *address_format(const struct address *p, char out[ADDRESS_TEXT_MAX])
{
    CHECK(is_address(p));
    print_anything(out, ADDRESS_TEXT_MAX);
    return out;
}

enum rc ssh_line_read(struct slice text, struct buf *blob, struct err *err)
{
    CHECK(is_slice(text));
    havoc_buf(blob);
    return ANY(enum rc);
}

void ssh_line_write(struct slice blob, const char *comment, struct buf *out)
{
    CHECK(is_slice(blob) && is_string(comment));
    havoc_buf(out);
}

enum rc ssh_key_parse(struct slice blob, struct ssh_key *out, struct err *err)
{
    if (any_bool())
        return any_failure();
    out->fields = any_part_of(blob);
    return RC_OK;
}

const char *ssh_key_fingerprint(const struct ssh_key *key, char out[SSH_FINGERPRINT_MAX])
{
    CHECK(is_slice(key->fields));
    print_anything(out, SSH_FINGERPRINT_MAX);
    return out;
}

void prove_name(void)
{
    PLANTED("ssh/enrol/records.c", "!name[n] &&", "!name[n + 1] &&");
    bool valid = enrol_name_is_valid(any_string(OBJECT_MAX));
    REACH(valid);
}

void prove_address(void)
{
    PLANTED("ssh/enrol/records.c", "canonical[ADDRESS_TEXT_MAX]", "canonical[ADDRESS_NAME_MAX]");
    HAVOC(address);
    bool valid = enrol_address_parse(any_string(OBJECT_MAX), &address);
    REACH(valid);
}

void prove_key(void)
{
    PLANTED("ssh/enrol/records.c", "arena, SSH_FINGERPRINT_MAX)",
            "arena, SSH_FINGERPRINT_MAX - 1)");
    const char *fingerprint = enrol_fingerprint(any_string(OBJECT_MAX), NULL);
    CHECK(is_string(fingerprint));
    REACH(*fingerprint);
}
