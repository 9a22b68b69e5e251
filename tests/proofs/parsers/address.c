/* HOST:PORT and unix:PATH, for strings of any length. */
#include "lib/streams_address.h"
#include "lib/text.h"

#include "core/text/address.c"

char *strrchr(const char *s, int c)
{
    return strchr(s, c);
}

size_t strspn(const char *s, const char *set)
{
    CHECK(is_string(s) && is_string(set));
    return any_up_to(room_at(s) - 1);
}

size_t strcspn(const char *s, const char *set)
{
    return strspn(s, set);
}

unsigned long strtoul(const char *s, char **end, int base)
{
    CHECK(is_string(s) && !end);
    return ANY(unsigned long);
}

/* The exact function, because address_parse skips the prefix that it has found. */
int stub_strncmp(const char *a, const char *b, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (a[i] != b[i] || a[i] == '\0')
            return (uint8_t)a[i] - (uint8_t)b[i];
    return 0;
}

bool stub_parse_host(const char *text, struct address *out)
{
    CHECK(is_string(text));
    return maybe_set_address(out);
}

void prove_set(void)
{
    STUBS(strlen);
    PLANTED("core/text/address.c", "name.n >= ADDRESS_NAME_MAX", "name.n > ADDRESS_NAME_MAX");
    struct slice name = any_slice();
    struct address address;
    bool ok = address_set(name, ANY(uint32_t), any_bool(), &address);
    CHECK(!ok || is_address(&address));
    REACH(ok && name.n == ADDRESS_NAME_MAX - 1);
}

void prove_host(void)
{
    STUBS(address_set);
    PLANTED("core/text/address.c", "text[0] == '[' && colon[-1]", "colon[-1]");
    const char *text = any_string(OBJECT_MAX);
    struct address address;
    bool ok = parse_host(text, &address);
    CHECK(!ok || is_address(&address));
    REACH(ok && text[0] == '[');
}

void prove_parse(void)
{
    STUBS(address_set, parse_host, strncmp);
    PLANTED("core/text/address.c", "text + 5", "text + 6");
    struct address address;
    enum rc rc = address_parse(any_string(OBJECT_MAX), &address, NULL);
    CHECK(rc != RC_OK || is_address(&address));
    REACH(rc == RC_OK);
}
