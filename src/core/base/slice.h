/* slice - a pointer and length that refer to bytes owned by something else. */
#ifndef MOAT_CORE_BASE_SLICE_H
#define MOAT_CORE_BASE_SLICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct slice {
    const uint8_t *p;
    size_t n;
};

/* A slice of a string literal, without its terminating NUL. SLICE_INIT is for static
 * initializers. */
#define SLICE_INIT(s)                                                                              \
    {                                                                                              \
        (const uint8_t *)(s), sizeof(s) - 1                                                        \
    }
#define SLICE_LIT(s) ((struct slice){(const uint8_t *)(s), sizeof(s) - 1})

static inline struct slice slice_of(const void *p, size_t n)
{
    return (struct slice){p, n};
}

static inline struct slice slice_str(const char *s)
{
    return (struct slice){(const uint8_t *)s, strlen(s)};
}

static inline bool slice_eq(struct slice a, struct slice b)
{
    return a.n == b.n && (a.n == 0 || memcmp(a.p, b.p, a.n) == 0);
}

/* Return true if s equals word. It stops at the first difference without calling strlen, which
 * makes it fast for searching tables of short words. */
static inline bool slice_is(struct slice s, const char *word)
{
    size_t i = 0;
    for (; word[i]; i++)
        if (i == s.n || s.p[i] != (uint8_t)word[i])
            return false;
    return i == s.n;
}

/* Return true if a and b are equal, ignoring ASCII case. */
static inline bool slice_eq_fold(struct slice a, struct slice b)
{
    for (size_t i = 0; a.n == b.n && i < a.n; i++) {
        uint8_t x = a.p[i] >= 'A' && a.p[i] <= 'Z' ? a.p[i] | 0x20 : a.p[i];
        uint8_t y = b.p[i] >= 'A' && b.p[i] <= 'Z' ? b.p[i] | 0x20 : b.p[i];
        if (x != y)
            return false;
    }
    return a.n == b.n;
}

static inline bool slice_has_prefix_fold(struct slice s, struct slice prefix)
{
    return s.n >= prefix.n && slice_eq_fold((struct slice){s.p, prefix.n}, prefix);
}

/* Return the value of a hexadecimal digit, or -1 if c is not one. */
static inline int hex_digit(uint8_t c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* Compare bytewise and return a result like memcmp's. A prefix sorts before the longer string. */
static inline int slice_cmp(struct slice a, struct slice b)
{
    size_t n = a.n < b.n ? a.n : b.n;
    int c = n ? memcmp(a.p, b.p, n) : 0;
    return c ? c : (a.n > b.n) - (a.n < b.n);
}

static inline bool slice_has_prefix(struct slice s, struct slice prefix)
{
    return s.n >= prefix.n && (prefix.n == 0 || memcmp(s.p, prefix.p, prefix.n) == 0);
}

/* Return s without its first n bytes. n must not exceed s.n. */
static inline struct slice slice_skip(struct slice s, size_t n)
{
    return (struct slice){n ? s.p + n : s.p, s.n - n}; /* NULL + 0 is undefined in C23 */
}

static inline bool slice_has_suffix(struct slice s, struct slice suffix)
{
    return s.n >= suffix.n && slice_eq(slice_skip(s, s.n - suffix.n), suffix);
}

static inline bool slice_has_byte(struct slice s, uint8_t c)
{
    return s.n > 0 && memchr(s.p, c, s.n);
}

/* Return the bytes of *rest before the first separator, and advance *rest past that separator. If
 * there is no separator, return all of *rest and leave it empty. */
static inline struct slice slice_take_until(struct slice *rest, uint8_t separator)
{
    const uint8_t *at = rest->n ? memchr(rest->p, separator, rest->n) : NULL;
    struct slice before = {rest->p, at ? (size_t)(at - rest->p) : rest->n};
    *rest = slice_skip(*rest, before.n + (at != NULL));
    return before;
}

/* Return the bytes before the first separator, or all of s if there is no separator. */
static inline struct slice slice_before(struct slice s, uint8_t separator)
{
    return slice_take_until(&s, separator);
}

#endif
