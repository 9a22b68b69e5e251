/* Collects and orders the forwards that a probe tries. */
#include "access/sshprobe/targets.h"

#include "access/sshprobe/forwards.h"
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

struct address target_sample(const struct address *pattern)
{
    AUTO(buf_fini) struct buf name = {0};
    struct address sample = *pattern;
    const char *p = pattern->name;
    bool ipv4 = !pattern->is_path && strpbrk(p, "0123456789") && !p[strspn(p, "0123456789.*?")];
    bool numeric = ipv4 || (!pattern->is_path && strchr(p, ':'));
    unsigned dots = 0;
    char last = '.';
    if (target_is_any(pattern))
        p = pattern->is_path ? FORWARDS_NO_PATH : FORWARDS_NO_HOST;
    for (; *p; last = *p++) {
        bool whole = last == '.' || last == ':';
        dots += *p == '.';
        if (*p == '*')
            buf_append_str(&name, !numeric ? "moat-probe" : whole ? "251" : "");
        else
            buf_append_u8(&name, *p == '?' ? '1' : (uint8_t)*p);
    }
    for (; ipv4 && last == '*' && dots < 3; dots++)
        buf_append_str(&name, ".251");
    return address_set(buf_slice(&name), pattern->port, pattern->is_path, &sample) ? sample
                                                                                   : *pattern;
}
