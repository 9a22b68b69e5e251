#include "net/dns/verify_host.h"

#include "core/base/ip.h"
#include "core/base/mem.h"
#include "core/os/nss.h"
#include "net/dns/dns.h"

#include <arpa/inet.h>
#include <arpa/nameser.h>
#include <resolv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct named {
    struct lookup is;
    struct verify_host_options opt;
    char *address;
    char **names;
    bool yes;
    char why[512];
};

static struct named *host_check_of(struct lookup *l)
{
    return CONTAINER_OF(l, struct named, is);
}

static void note(struct named *n, const char *what, int error)
{
    snprintf(n->why, sizeof(n->why), "lookup %s: %s%s", what, gai_strerror(error), nss_host_hint());
}

/* ---- Reverse lookup of all names (getnameinfo returns only the first) ---- */

static void append_name(struct buf *out, const char *name)
{
    buf_append(out, name, strlen(name) + 1);
}

static void append_from_hosts(struct slice ip, struct buf *out)
{
    static const char spaces[] = " \t\r\n";
    FILE *file = fopen(_PATH_HOSTS, "re");
    char *line = NULL;
    size_t cap = 0;
    if (!file)
        return;
    while (getline(&line, &cap, file) > 0) {
        uint8_t bytes[16];
        char *rest;
        line[strcspn(line, "#")] = '\0';
        const char *word = strtok_r(line, spaces, &rest);
        if (!word || !slice_eq(slice_of(bytes, ip_parse(word, bytes)), ip))
            continue;
        while ((word = strtok_r(NULL, spaces, &rest)))
            append_name(out, word);
    }
    free(line);
    fclose(file);
}

/* Append the names in the address's PTR records (RFC 1035 3.5, RFC 3596 2.5). */
static void append_from_dns(struct slice ip, struct buf *out)
{
    AUTO(buf_fini) struct buf question = {0};
    ns_msg message;
    ns_rr record;
    char name[NS_MAXDNAME];
    for (size_t i = ip.n; i-- > 0;)
        if (ip.n == NS_INADDRSZ)
            buf_printf(&question, "%d.", ip.p[i]);
        else
            buf_printf(&question, "%x.%x.", ip.p[i] & 15u, (unsigned)ip.p[i] >> 4);
    append_name(&question, ip.n == NS_INADDRSZ ? "in-addr.arpa" : "ip6.arpa");
    struct dns_answer *answer = mem_zalloc(sizeof(*answer));
    dns_query((const char *)question.p, ns_t_ptr, false, answer);
    bool usable = !answer->why && answer->n <= sizeof(answer->bytes) &&
                  ns_initparse(answer->bytes, (int)answer->n, &message) == 0;
    for (int i = 0; usable && ns_parserr(&message, ns_s_an, i, &record) == 0; i++)
        if (ns_rr_type(record) == ns_t_ptr &&
            dn_expand(ns_msg_base(message), ns_msg_end(message), ns_rr_rdata(record), name,
                      sizeof(name)) > 0)
            append_name(out, name);
    free(answer);
}

static int first_name_of(const char *address, char *out, size_t cap)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST};
    struct addrinfo *one;
    int error = getaddrinfo(address, NULL, &hints, &one);
    if (error)
        return error;
    error = getnameinfo(one->ai_addr, one->ai_addrlen, out, (socklen_t)cap, NULL, 0, NI_NAMEREQD);
    freeaddrinfo(one);
    return error;
}

int verify_host_reverse_lookup(const char *address, struct buf *out)
{
    uint8_t bytes[16];
    char first[NI_MAXHOST];
    size_t before = out->n;
    struct slice ip = slice_of(bytes, ip_parse(address, bytes));
    if (ip.n > 0)
        append_from_hosts(ip, out);
    if (out->n > before)
        return 0;
    int error = first_name_of(address, first, sizeof(first));
    if (error)
        return error;
    append_name(out, first);
    if (ip.n > 0)
        append_from_dns(ip, out);
    return 0;
}

/* ---- Matching names against the address ---- */

static bool is_wildcard(const char *name)
{
    return name[0] == '*' && name[1] == '.';
}

/* Return true if `name` matches the host name `own`. A wildcard matches subdomains of any depth. */
static bool covers(const char *name, struct slice own)
{
    if (!is_wildcard(name))
        return slice_eq(slice_str(name), own);
    struct slice end = slice_str(name + 1);
    return own.n > end.n && slice_has_suffix(own, end);
}

static bool has_name(struct named *n)
{
    AUTO(buf_fini) struct buf own = {0};
    int error = n->opt.names_of(n->address, &own);
    if (error) {
        note(n, n->address, error);
        return false;
    }
    for (size_t at = 0; at < own.n;) {
        struct slice name = slice_str((const char *)own.p + at);
        at += name.n + 1;
        name.n -= name.n > 0 && name.p[name.n - 1] == '.';
        for (size_t i = 0; i < n->opt.name_count; i++)
            if (covers(n->names[i], name))
                return true;
    }
    return false;
}

static bool leads_here(struct named *n, const char *name)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *all;
    bool here = false;
    int error = n->opt.resolve(name, NULL, &hints, &all);
    if (error) {
        note(n, name, error);
        return false;
    }
    for (const struct addrinfo *a = all; a && !here; a = a->ai_next) {
        char text[NI_MAXHOST];
        here = getnameinfo(a->ai_addr, a->ai_addrlen, text, sizeof(text), NULL, 0,
                           NI_NUMERICHOST) == 0 &&
               slice_eq(slice_str(text), slice_str(n->address));
    }
    freeaddrinfo(all);
    return here;
}

static void ask(struct lookup *l)
{
    struct named *n = host_check_of(l);
    n->yes = has_name(n);
    for (size_t i = 0; i < n->opt.name_count && !n->yes; i++)
        n->yes = !is_wildcard(n->names[i]) && leads_here(n, n->names[i]);
}

static void found(struct lookup *l)
{
    struct named *n = host_check_of(l);
    n->opt.found(n->opt.arg, n->yes, n->why);
}

static void free_named(struct lookup *l)
{
    struct named *n = host_check_of(l);
    for (size_t i = 0; i < n->opt.name_count; i++)
        free(n->names[i]);
    free(n->names);
    free(n->address);
    free(n);
}

struct lookup *verify_host_start(struct io_loop *loop, const struct verify_host_options *opt)
{
    static const struct lookup_kind kind = {ask, found, free_named};
    struct named *n = mem_zalloc(sizeof(*n));
    *n = (struct named){.is.kind = &kind, .opt = *opt, .address = mem_strdup(opt->address)};
    n->names = mem_calloc(opt->name_count, sizeof(*n->names));
    for (size_t i = 0; i < opt->name_count; i++)
        n->names[i] = mem_strdup(opt->names[i]);
    lookup_begin(loop, &n->is);
    return &n->is;
}
