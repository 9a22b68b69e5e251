/* libc - models of the C library, and of moat's assertions and allocator.
 *
 * Each model checks that its arguments are valid memory. It then returns any result that the real
 * function could return for some contents of that memory, so that it needs no loop. */
#ifndef PROOFS_LIB_LIBC_H
#define PROOFS_LIB_LIBC_H

#include "core/base/mem.h"
#include "core/base/must.h"
#include "lib/proof.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

void must_fail(const char *cond, const char *file, int line, const char *func)
{
    __CPROVER_assert(false, "must_fail is called");
    ASSUME(false);
}

/* This gives each assertion its own line in CBMC's report. */
#undef must
#define must(condition) ((void)CHECK(condition))

/* moat ends when memory runs out, so an allocation that returns has succeeded. These are macros,
 * because CBMC takes an object's type from the sizeof in the call. */
#define ALLOCATE(n, zeroed) (ASSUME((n) <= OBJECT_MAX), __CPROVER_allocate((n), (zeroed)))
#define mem_alloc(n)        ALLOCATE(n, false)
#define mem_zalloc(n)       ALLOCATE(n, true)

/* ---- Memory ---- */

/* Change n bytes arbitrarily. */
static void overwrite(void *p, size_t n)
{
    CHECK(can_write(p, n));
    if (n > 0)
        __CPROVER_havoc_slice(p, n);
}

static void *move_anything(void *to, const void *from, size_t n)
{
    CHECK(can_read(from, n));
    overwrite(to, n);
    return to;
}

static void *copy_anything(void *to, const void *from, size_t n)
{
    CHECK(!__CPROVER_same_object(to, from) || n == 0 || (char *)to + n <= (const char *)from ||
          (const char *)from + n <= (char *)to);
    return move_anything(to, from, n);
}

static void *set_anything(void *to, int c, size_t n)
{
    overwrite(to, n);
    return to;
}

/* With a constant size, CBMC's own exact models are fast enough. */
#define memcpy(to, from, n)                                                                        \
    (__builtin_constant_p(n) ? memcpy(to, from, n) : copy_anything(to, from, n))
#define memset(to, c, n) (__builtin_constant_p(n) ? memset(to, c, n) : set_anything(to, c, n))
#define memmove          move_anything

void explicit_bzero(void *p, size_t n)
{
    overwrite(p, n);
}

int memcmp(const void *a, const void *b, size_t n)
{
    CHECK(can_read(a, n) && can_read(b, n));
    int order = n > 0 ? ANY(int) : 0;
    ASSUME(order != 0 || n == 0 || *(const uint8_t *)a == *(const uint8_t *)b);
    return order;
}

void *memchr(const void *p, int c, size_t n)
{
    const uint8_t *bytes = p;
    CHECK(can_read(p, n));
    size_t at = ANY(size_t);
    if (at >= n)
        return NULL;
    ASSUME(bytes[at] == (uint8_t)c);
    return (void *)(bytes + at);
}

void *memrchr(const void *p, int c, size_t n)
{
    return memchr(p, c, n);
}

void *memmem(const void *p, size_t n, const void *part, size_t part_n)
{
    CHECK(can_read(p, n) && can_read(part, part_n));
    size_t at = ANY(size_t);
    return part_n <= n && at <= n - part_n ? (char *)p + at : NULL;
}

/* ---- Strings ---- */

/* Return the number of bytes from p to the end of its object. */
static size_t room_at(const void *p)
{
    return __CPROVER_OBJECT_SIZE(p) - __CPROVER_POINTER_OFFSET(p);
}

/* A string is certainly terminated if its object ends with a NUL, as a literal does. */
static bool is_string(const char *s)
{
    return __CPROVER_r_ok(s, 1) && s[room_at(s) - 1] == '\0';
}

/* Return a string of any length up to max. */
static char *any_string(size_t max)
{
    size_t n = any_up_to(max);
    char *s = (char *)any_bytes(n + 1);
    ASSUME(s[n] == '\0');
    return s;
}

/* The result is exact for a literal. */
size_t strlen(const char *s)
{
    CHECK(is_string(s));
    size_t n = any_up_to(room_at(s) - 1);
    ASSUME(s[n] == '\0' && (n == 0 || (s[0] != '\0' && s[n - 1] != '\0')));
    return n;
}

char *strchr(const char *s, int c)
{
    CHECK(is_string(s));
    return memchr(s, c, room_at(s));
}

int strcmp(const char *a, const char *b)
{
    CHECK(is_string(a) && is_string(b));
    return a == b ? 0 : ANY(int);
}

int strncmp(const char *a, const char *b, size_t n)
{
    CHECK((can_read(a, n) || is_string(a)) && (can_read(b, n) || is_string(b)));
    return ANY(int);
}

int strncasecmp(const char *a, const char *b, size_t n)
{
    return strncmp(a, b, n);
}

/* glibc's macros read tables of the locale. These names select CBMC's models of the C locale. */
#undef isalnum
#undef isalpha
#undef isdigit
#undef isspace
#undef isxdigit
#undef tolower
#undef toupper

/* ---- Formatted text ---- */

/* Check the arguments of a printf format. The whole text of a "%.*s" must be readable. The text of
 * a "%s" must be a valid pointer, and is assumed to be terminated. */
static void check_format(const char *format, va_list args)
{
    for (const char *c = format; *c; c++) {
        if (*c != '%' || *++c == '%')
            continue;
        bool sized = false;
        int size = 0;
        for (; *c < 'a' ? *c != 'X' : *c == 'l' || *c == 'z' || *c == 'h'; c++) {
            sized = sized || (*c == '*' && c[-1] == '.');
            size = *c == '*' ? va_arg(args, int) : size;
        }
        if (*c == 's')
            CHECK(size >= 0 && can_read(va_arg(args, const char *), sized ? (size_t)size : 1));
        else
            (void)va_arg(args, char);
    }
}
UNWIND(check_format, 400);

/* For a stub of a function like printf, whose last named parameter is the format. */
#define CHECK_FORMAT(format)                                                                       \
    ({                                                                                             \
        va_list args;                                                                              \
        va_start(args, format);                                                                    \
        check_format(format, args);                                                                \
        va_end(args);                                                                              \
    })

/* The bytes after the NUL are arbitrary. The last one is made a NUL, too, for is_string. */
static int print_anything(char *out, size_t size)
{
    overwrite(out, size);
    if (size > 0)
        out[size - 1] = '\0';
    return (int)any_up_to(INT32_MAX);
}

int vsnprintf(char *out, size_t size, const char *format, va_list args)
{
    check_format(format, args);
    return print_anything(out, size);
}

int snprintf(char *out, size_t size, const char *format, ...)
{
    CHECK_FORMAT(format);
    return print_anything(out, size);
}

#endif
