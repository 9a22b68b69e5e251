/* The splitting of a URL into its parts, for all inputs.
 *
 * url_copy_host is proved for the longest URL that its caller conf_url_parse accepts. */
#define REAL_URL_SPLIT
#include "lib/text.h"

STUBS(slice_skip);

#define HOST_MAX 1024 /* URL_BYTES_MAX in url.c */

#define LOOP_up_to_1 INDUCTION(n <= text.n, HAVOC(n))
#define LOOP_url_copy_host_1                                                                       \
    INDUCTION(is_string(copy) && __CPROVER_same_object(to, copy) && from.n < room_at(to),          \
              havoc_slice(&from), __CPROVER_havoc_object(copy),                                    \
              to = copy + (uint16_t)any_up_to(room_at(copy)))

#include "core/text/url_split.c"

static bool is_part(struct slice part, struct slice whole)
{
    return is_slice(part) && part.n <= whole.n;
}

/* url_copy_host relies on the contents: a string that begins with "%25" has a fourth byte. */
int stub_strncmp(const char *a, const char *b, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (a[i] != b[i] || a[i] == '\0')
            return (uint8_t)a[i] - (uint8_t)b[i];
    return 0;
}

static char *printed; /* the result of mem_printf */

/* The only format is "%.*s", for the host. */
char *stub_mem_printf(const char *format, ...)
{
    CHECK_FORMAT(format);
    uint16_t n = any_up_to(HOST_MAX);
    printed = (char *)any_bytes(n + 1);
    ASSUME(printed[n] == '\0');
    return printed;
}

/* The only argument is the end of the printed string. */
struct slice stub_slice_str(const char *s)
{
    CHECK(__CPROVER_same_object(s, printed) && can_read(s, 1) && is_string(printed));
    return any_slice_of((uint16_t)any_up_to(room_at(s) - 1));
}

void prove_scheme(void)
{
    PLANTED("core/text/url_split.c", "scheme.n + 3", "scheme.n + 4");
    struct slice text = any_slice();
    struct slice rest = text;
    struct slice scheme = url_take_scheme(&rest);
    CHECK(is_part(scheme, text) && is_slice(rest));
    CHECK(scheme.p ? text.n - scheme.n >= 3 && rest.n == text.n - scheme.n - 3
                   : scheme.n == 0 && rest.p == text.p && rest.n == text.n);
    REACH(scheme.n > 0 && rest.n > 0);
}

void prove_split(void)
{
    PLANTED("core/text/url_split.c", "user.n + (user.n < userinfo.n)", "user.n + 1");
    struct slice text = any_slice();
    struct url_parts url = url_split(text, any_string(OBJECT_MAX));
    CHECK(is_part(url.authority, text) && is_part(url.host_port, url.authority));
    CHECK(is_part(url.user, url.authority) && is_part(url.password, url.authority));
    CHECK(is_slice(url.rest) && url.rest.n == text.n - url.authority.n);
    REACH(url.user.n > 0 && url.password.n > 0 && url.host_port.n > 0 && url.rest.n > 0);
}

void prove_host(void)
{
    PLANTED("core/text/url_split.c", "end < host_port.n", "end <= host_port.n");
    struct slice host_port = any_slice();
    struct url_host host = url_split_host(host_port);
    CHECK(is_part(host.name, host_port) && is_part(host.tail, host_port));
    REACH(host.bracketed && host.name.n > 0 && host.tail.n > 0);
}

void prove_socket_path(void)
{
    PLANTED("core/text/url_split.c", "? 2 : 0", "? 3 : 0");
    struct slice text = any_slice();
    bool tls;
    struct slice path = url_socket_path(text, &tls);
    CHECK(is_part(path, text));
    REACH(tls && path.n > 0);
}

void prove_copy_host(void)
{
    STUBS(strncmp, mem_printf, slice_str);
    CADICAL();
    PLANTED("core/text/url_split.c", "to[3] ==", "to[4] ==");
    char *copy = url_copy_host(any_slice_of(any_up_to(HOST_MAX)));
    CHECK(is_string(copy) && __CPROVER_DYNAMIC_OBJECT(copy) && __CPROVER_POINTER_OFFSET(copy) == 0);
    REACH(copy[0] == '%');
}
