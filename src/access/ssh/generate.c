/* Generates authorized_keys and sshd_config. Accounts and addresses were checked when they were
 * read (address.h). The only other text from the access file is the user's name in a key's comment,
 * which is encoded. */
#include "access/ssh/directory.h"
#include "access/ssh/inner.h"
#include "core/base/mem.h"
#include "core/base/must.h"
#include "ssh/policy/match.h"
#include "ssh/proto/pattern.h"

#include <ctype.h>
#include <stdlib.h>

#define COMMENT_MAX 128 /* bytes of a user's name in the comment of a key */

/* sshd treats an empty list as "anything", and does not accept "none" in authorized_keys. No TCP
 * connection can use this address, and PermitOpen and PermitListen exclude it too. */
#define SSHD_NOWHERE "255.255.255.255:9"

static bool includes_reserved(const struct access_ssh_rights *r, const struct access_ssh_key *key,
                              const struct address *pattern)
{
    for (const struct permit_rule *g = r->section.rules[PERMIT_RESERVE]; g; g = g->next)
        if (access_address_may_overlap(&g->addr, pattern) &&
            (!g->account ||
             ssh_pattern_matches(slice_str(g->account), slice_str(key->account), false)))
            return true;
    return false;
}

/* What sshd cannot restrict exactly, it does not get, so it never allows more than the hub. */
enum access_ssh_means access_ssh_means(const struct access_ssh_rights *r,
                                       const struct access_ssh_key *key,
                                       enum access_forward forward, const struct access_address *p)
{
    if (forward == ACCESS_LISTEN && access_address_is_literal(&p->addr) &&
        permit_match_section(r->section.rules[PERMIT_RESERVE], key->account, &p->addr))
        return ACCESS_RESERVED;
    bool needs_policy = p->account || (!p->addr.is_path && access_address_is_partial(&p->addr));
    if (r->server == ACCESS_SSH_SSHD &&
        (needs_policy || p->addr.is_path ||
         (forward == ACCESS_LISTEN && includes_reserved(r, key, &p->addr))))
        return ACCESS_NOT_BY_SSHD;
    return needs_policy ? ACCESS_BY_GRANT : ACCESS_BY_OPTION;
}

bool access_ssh_has_effect(const struct access_ssh_rights *r, const struct access_ssh_key *key,
                           enum access_forward forward, const struct access_address *p)
{
    enum access_ssh_means means = access_ssh_means(r, key, forward, p);
    return means == ACCESS_BY_OPTION || means == ACCESS_BY_GRANT;
}

/* ---- Lists of permitted addresses ---- */

struct permits {
    struct buf entries; /* of const char * */
    struct arena arena;
};

static void permits_fini(struct permits *list)
{
    buf_fini(&list->entries);
    arena_fini(&list->arena);
}

static void add_permit(struct permits *list, const char *host, const struct address *p)
{
    struct address spelled;
    char text[ADDRESS_TEXT_MAX];
    bool fits = address_set(slice_str(host), p->port, p->is_path, &spelled);
    must(fits);
    const char *entry =
        arena_string(&list->arena, slice_str(access_address_format(&spelled, text)));
    buf_append(&list->entries, &entry, sizeof(entry));
}

/* sshd compares hosts literally, so it needs each spelling that the hub treats as equal. */
static void add_permits(struct permits *list, const struct access_ssh_rights *r,
                        const struct access_ssh_key *key, enum access_forward forward)
{
    for (size_t i = 0; i < key->listed[forward].n; i++) {
        const struct access_address *p = &key->listed[forward].v[i];
        if (access_ssh_means(r, key, forward, p) != ACCESS_BY_OPTION)
            continue;
        if (r->server == ACCESS_SSH_HUB) {
            add_permit(list, forward == ACCESS_REACH ? p->host : p->addr.name, &p->addr);
            continue;
        }
        add_permit(list, p->addr.name, &p->addr);
        if (address_host_is_localhost(p->host)) {
            add_permit(list, "127.0.0.1", &p->addr);
            add_permit(list, "::1", &p->addr);
        } else {
            add_permit(list, p->host, &p->addr);
        }
    }
}

static int by_text(const void *a, const void *b)
{
    return strcmp(*(const char *const *)b, *(const char *const *)a); /* names before numbers */
}

/* Sort the list and remove duplicates, so that reordering the access file changes no output. */
static const char **sort_permits(struct permits *list, size_t *n)
{
    const char **v = (void *)list->entries.p;
    size_t all = list->entries.n / sizeof(*v);
    if (all > 0)
        qsort(v, all, sizeof(*v), by_text);
    *n = 0;
    for (size_t i = 0; i < all; i++)
        if (*n == 0 || strcmp(v[i], v[*n - 1]) != 0)
            v[(*n)++] = v[i];
    return v;
}

/* ---- authorized_keys ---- */

static void write_options(const struct access_ssh_rights *r, const struct access_ssh_key *key,
                          enum access_forward forward, struct buf *out)
{
    AUTO(permits_fini) struct permits list = {0};
    const char *option = forward == ACCESS_REACH ? "permitopen" : "permitlisten";
    size_t n;
    add_permits(&list, r, key, forward);
    const char **entries = sort_permits(&list, &n);
    for (size_t i = 0; i < n; i++)
        buf_printf(out, ",%s=\"%s\"", option, entries[i]);
    if (n == 0)
        buf_printf(out, ",%s=\"%s\"", option, r->server == ACCESS_SSH_HUB ? "none" : SSHD_NOWHERE);
}

static void write_comment(struct slice name, struct buf *out)
{
    for (size_t i = 0; i < name.n && i < COMMENT_MAX; i++) {
        uint8_t c = name.p[i];
        if (c && c < 0x80 && (isalnum(c) || strchr("@._+-:", c)))
            buf_append_u8(out, c);
        else
            buf_printf(out, "%%%02X", c);
    }
}

void access_ssh_generate_keys(const struct access_ssh_rights *r,
                              const struct access_ssh_account *account, struct buf *out)
{
    if (r->server == ACCESS_SSH_SSHD)
        buf_append_str(out, "# " SSHD_NOWHERE " means \"no address\": sshd reads a missing option "
                            "as \"every address\".\n");
    for (size_t i = 0; i < account->n; i++) {
        const struct access_ssh_key *key = account->keys[i];
        /* The command denies a shell even to an sshd that lacks the generated sshd_config. */
        buf_append_str(out, "restrict,port-forwarding,command=\"false\"");
        write_options(r, key, ACCESS_REACH, out);
        write_options(r, key, ACCESS_LISTEN, out);
        buf_append_u8(out, ' ');
        ssh_line_write(key->blob, "", out);
        buf_append_u8(out, ' ');
        write_comment(key->user->name, out);
        buf_append_u8(out, '\n');
    }
}

/* ---- sshd_config ---- */

static void write_keys_setting(const char *dir, struct buf *out)
{
    buf_append_str(out, "AuthorizedKeysFile \"");
    for (const char *c = strcmp(dir, "/") == 0 ? "" : dir; *c; c++)
        buf_printf(out, *c == '%' ? "%%%c" : "%c", *c);
    buf_append_str(out, "/%u" ACCESS_SSH_KEYS_SUFFIX "\"\n");
}

/* Write the union of the keys' lists, as a second barrier. Returns whether it is not empty. */
static bool write_ceiling(const struct access_ssh_rights *r,
                          const struct access_ssh_account *account, enum access_forward forward,
                          struct buf *out)
{
    AUTO(permits_fini) struct permits list = {0};
    size_t n;
    for (size_t i = 0; i < account->n; i++)
        add_permits(&list, r, account->keys[i], forward);
    const char **entries = sort_permits(&list, &n);
    buf_printf(out, "    %s", forward == ACCESS_REACH ? "PermitOpen" : "PermitListen");
    if (n == 0)
        buf_append_str(out, " none");
    else if (n > SSHCONF_PERMITS_MAX)
        buf_append_str(out, forward == ACCESS_REACH ? " any" : " localhost:* 127.0.0.1:* [::1]:*");
    for (size_t i = 0; n <= SSHCONF_PERMITS_MAX && i < n; i++)
        buf_printf(out, " %s", entries[i]);
    buf_append_u8(out, '\n');
    return n > 0;
}

/* Each line overrides a global setting that could give the account more than the file does. */
static const char confinement[] = "    AuthenticationMethods publickey\n"
                                  "    PubkeyAuthentication yes\n"
                                  "    AuthorizedKeysCommand none\n"
                                  "    TrustedUserCAKeys none\n"
                                  "    MaxSessions 0\n"
                                  "    ForceCommand false\n"
                                  "    PermitTTY no\n"
                                  "    PermitUserRC no\n"
                                  "    PermitTunnel no\n"
                                  "    AllowAgentForwarding no\n"
                                  "    X11Forwarding no\n"
                                  "    AllowStreamLocalForwarding no\n"
                                  "    GatewayPorts no\n"
                                  "    DisableForwarding no\n";

static void write_match(const struct access_ssh_rights *r, const struct access_ssh_account *account,
                        const char *dir, struct buf *out)
{
    static const char *const directions[2][2] = {{"no", "remote"}, {"local", "yes"}};
    buf_printf(out, "\nMatch User %s\n    ", account->name);
    write_keys_setting(dir, out);
    buf_append_str(out, confinement);
    bool reaches = write_ceiling(r, account, ACCESS_REACH, out);
    bool listens = write_ceiling(r, account, ACCESS_LISTEN, out);
    buf_printf(out, "    AllowTcpForwarding %s\n", directions[reaches][listens]);
}

void access_ssh_generate_config(const struct access_ssh_rights *r, const char *dir, struct buf *out)
{
    if (r->server == ACCESS_SSH_HUB) {
        buf_append_str(out, "# Include this file in the first line of the hub's configuration.\n"
                            "# Never include it in sshd's: it replaces every account's keys.\n");
        write_keys_setting(dir, out);
        buf_append_str(out, "TrustedUserCAKeys none\n");
        return;
    }
    buf_append_str(out, "# Include this file before all other Match blocks, and reload sshd.\n"
                        "# The accounts below can only forward TCP connections.\n");
    for (size_t i = 0; i < r->accounts_n; i++)
        write_match(r, &r->accounts[i], dir, out);
    buf_append_str(out, ACCESS_SSH_SSHD_END "\n");
}
