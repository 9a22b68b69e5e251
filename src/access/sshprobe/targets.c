/* Collects and orders the forwards that a probe tries. */
#include "access/sshprobe/targets.h"

#include "access/sshprobe/forwards.h"
#include "core/base/ip.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

void targets_fini(struct targets *t)
{
    free(t->v);
    *t = (struct targets){0};
}

static void push(struct targets *t, bool listens, struct address addr, enum target_origin origin)
{
    if (t->n == t->capacity) {
        t->capacity = 2 * t->capacity + 16;
        t->v = mem_realloc(t->v, t->capacity * sizeof(*t->v));
    }
    if (addr.is_path && strcmp(addr.name, "any") == 0)
        snprintf(addr.name, sizeof(addr.name), "*");
    /* A rule for any host allows localhost, and forwards_expose tries the other hosts. */
    if (listens && !addr.is_path && target_is_any(&addr))
        snprintf(addr.name, sizeof(addr.name), "localhost");
    address_tidy(&addr);
    t->v[t->n++] = (struct target){{listens, addr}, origin};
}

void targets_add(struct targets *t, const struct ssh_forward *f, enum target_origin origin)
{
    struct address addr = f->addr;
    push(t, f->listens, addr, origin);
    if (*f->account) { /* once as an address, and once as a grant */
        push(t, f->listens, addr, origin);
        memcpy(t->v[t->n - 1].forward.account, f->account, sizeof(f->account));
    }
    if (origin != TARGET_NAMED)
        return;
    if (f->listens && !addr.is_path)
        addr = (struct address){"localhost", addr.port};
    if (f->listens)
        push(t, false, addr, TARGET_NAMED);
    else if (addr.is_path || address_host_is_localhost(addr.name))
        push(t, true, addr, TARGET_DERIVED);
    if (addr.is_path)
        return;
    push(t, false, (struct address){"*", addr.port}, TARGET_DERIVED);
    addr.port = 0;
    push(t, false, addr, TARGET_DERIVED);
}

static int compare_forwards(const struct ssh_forward *a, const struct ssh_forward *b)
{
    const int keys[] = {a->listens - b->listens,
                        a->addr.is_path - b->addr.is_path,
                        target_is_any(&b->addr) - target_is_any(&a->addr),
                        (b->addr.port == 0) - (a->addr.port == 0),
                        strcmp(a->addr.name, b->addr.name),
                        a->addr.port - b->addr.port,
                        strcmp(a->account, b->account)};
    for (size_t i = 0; i < ARRAY_LEN(keys); i++)
        if (keys[i] != 0)
            return keys[i];
    return 0;
}

static int compare_targets(const void *x, const void *y)
{
    const struct target *a = x;
    const struct target *b = y;
    int order = compare_forwards(&a->forward, &b->forward);
    return order != 0 ? order : (int)b->origin - (int)a->origin;
}

void targets_finish(struct targets *t)
{
    size_t n = 0;
    push(t, false, (struct address){"*"}, TARGET_NAMED);
    push(t, false, (struct address){"localhost"}, TARGET_NAMED);
    push(t, false, (struct address){"*", .is_path = true}, TARGET_NAMED);
    push(t, true, (struct address){"localhost"}, TARGET_NAMED);
    push(t, true, (struct address){"*", .is_path = true}, TARGET_NAMED);
    qsort(t->v, t->n, sizeof(*t->v), compare_targets);
    for (size_t i = 0; i < t->n; i++)
        if (n == 0 || compare_forwards(&t->v[n - 1].forward, &t->v[i].forward) != 0)
            t->v[n++] = t->v[i];
    t->n = n;
}

bool target_is_literal(const struct address *addr)
{
    return !strpbrk(addr->name, "*?") && (addr->is_path || addr->port != 0);
}

bool target_is_any(const struct address *addr)
{
    return strcmp(addr->name, "*") == 0;
}

/* What the wildcards of a pattern become. */
struct filling {
    const char *word;   /* for "*" in a name or a path */
    const char *octet;  /* for "*" at the start of a part of an IP address */
    const char *digits; /* for "*" inside such a part */
    char digit;         /* for "?" */
};

static bool is_numeric(const struct address *pattern)
{
    const char *p = pattern->name;
    return !pattern->is_path &&
           (strchr(p, ':') || (strpbrk(p, "0123456789") && !p[strspn(p, "0123456789.*?")]));
}

/* `more` follows the first replaced "*" of an IP address. */
static struct address fill(const struct address *pattern, const struct filling *f, const char *more)
{
    AUTO(buf_fini) struct buf name = {0};
    struct address sample;
    char last = '.';
    for (const char *p = pattern->name; *p; last = *p++) {
        if (*p != '*') {
            buf_append_u8(&name, (uint8_t)(*p == '?' ? f->digit : *p));
        } else if (!is_numeric(pattern)) {
            buf_append_str(&name, f->word);
        } else {
            buf_printf(&name, "%s%s", last == '.' || last == ':' ? f->octet : f->digits, more);
            more = "";
        }
    }
    return address_set(buf_slice(&name), pattern->port, pattern->is_path, &sample) ? sample
                                                                                   : *pattern;
}

/* A numeric pattern matches only IP addresses, so its "*" may have to supply several parts. */
static bool find_sample(const struct address *pattern, const struct filling *f, struct address *out)
{
    static const char *const parts[] = {".251", ".251.251", ".251.251.251", "::251", "::", ""};
    *out = fill(pattern, f, "");
    if (!is_numeric(pattern) || !strpbrk(pattern->name, "*?"))
        return true;
    for (size_t i = 0; i < ARRAY_LEN(parts) && !ip_is_address(out->name); i++)
        *out = fill(pattern, f, parts[i]);
    return ip_is_address(out->name);
}

struct address target_sample(const struct address *pattern)
{
    struct address sample = *pattern;
    if (target_is_any(pattern))
        snprintf(sample.name, sizeof(sample.name), "%s",
                 pattern->is_path ? FORWARDS_NO_PATH : FORWARDS_NO_HOST);
    else
        (void)find_sample(pattern, &(struct filling){"moat-probe", "251", "", '1'}, &sample);
    return sample;
}

struct address target_other_sample(const struct address *pattern)
{
    struct address sample;
    if (target_is_any(pattern) && pattern->is_path)
        return (struct address){"/x", .is_path = true};
    return find_sample(pattern, &(struct filling){"x", "4", "4", '4'}, &sample)
               ? sample
               : target_sample(pattern);
}
