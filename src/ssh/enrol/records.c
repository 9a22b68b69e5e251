#include "ssh/enrol/records.h"

#include "core/base/mem.h"
#include "core/base/text.h"
#include "ssh/proto/key.h"

#include <stdlib.h>

#define LETTERS         "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
#define NAME_CHARACTERS LETTERS "0123456789-_"
#define AT(field)       offsetof(struct enrol_record, field)

static const struct field fields[] = {
    {"name", FIELD_TEXT, AT(name)},
    {"listen", FIELD_NUMBER, AT(listen)},
    {"publish", FIELD_BOOL, AT(publishes)},
    {"share", FIELD_BOOL, AT(shares)},
    {"reach", FIELD_TEXTS, AT(reach)},
    {"until", FIELD_NUMBER, AT(until_s)},
    {"token", FIELD_TEXT, AT(token)},
    {"expires", FIELD_NUMBER, AT(expires_s)},
    {"host", FIELD_TEXT, AT(host)},
    {"address", FIELD_TEXT, AT(address)},
    {"address_order", FIELD_NUMBER, AT(address_order)},
    {"key", FIELD_TEXT, AT(key)},
    {"used", FIELD_NUMBER, AT(used_s)},
    {"from", FIELD_TEXT, AT(used_from)},
    {"counter", FIELD_NUMBER, AT(counter)},
    {"invitation", FIELD_TEXT, AT(invitation)},
    {"user", FIELD_TEXT, AT(user)},
    {"cluster", FIELD_TEXT, AT(cluster)},
    {0},
};

/* ---- The file's text ---- */

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct enrol_record *)a)->name, ((const struct enrol_record *)b)->name);
}

static bool is_valid(const struct enrol_record *r)
{
    const char *slash = strchr(r->name, '/');
    return enrol_name_is_valid(slash ? slash + 1 : r->name) && (*r->key || *r->token) &&
           r->listen <= (slash ? 0 : UINT16_MAX) && r->reach.n <= ENROL_REACH_MAX;
}

static void drop_dangling(struct enrol_records *all)
{
    for (size_t i = all->n; i-- > 0;) {
        struct enrol_record *r = &all->v[i];
        struct texts kept = {0};
        for (size_t k = 0; k < r->reach.n; k++) {
            const struct enrol_record *other = enrol_find(all, r->reach.v[k]);
            if (other ? other->listen > 0
                      : enrol_address_parse(r->reach.v[k], &(struct address){0}))
                texts_add(&kept, &all->arena, r->reach.v[k]);
        }
        r->reach = kept;
        if (kept.n == 0 && strchr(r->name, '/')) /* a guest reaches only its inviter */
            enrol_remove(all, r);
    }
}

void enrol_records_parse(struct slice text, struct enrol_records *out)
{
    struct buf v = {0};
    struct slice rest = text;
    *out = (struct enrol_records){0};
    if (text.n > 0 && !slice_is(text_trim_blanks(slice_take_until(&rest, '\n')), ENROL_HEADER)) {
        out->damaged = 1;
        return;
    }
    for (unsigned number = 2; rest.n > 0; number++) {
        struct enrol_record r = {.line = number, .offset = text.n - rest.n};
        struct slice line = text_trim_space(slice_take_until(&rest, '\n'));
        if (line.n == 0 || line.p[0] == '#')
            continue;
        if (fields_read(fields, line, &out->arena, &r) == RC_OK && is_valid(&r))
            buf_append(&v, &r, sizeof(r));
        else if (!out->damaged)
            out->damaged = number;
    }
    out->v = (void *)v.p;
    out->n = v.n / sizeof(*out->v);
    if (out->n > 0)
        qsort(out->v, out->n, sizeof(*out->v), compare_names);
    drop_dangling(out);
}

void enrol_records_write(const struct enrol_records *all, struct buf *out)
{
    buf_append_str(out, ENROL_HEADER "\n");
    for (size_t i = 0; i < all->n; i++) {
        fields_write(fields, &all->v[i], out);
        buf_append_u8(out, '\n');
    }
}

void enrol_records_fini(struct enrol_records *all)
{
    free(all->v);
    arena_fini(&all->arena);
    *all = (struct enrol_records){0};
}

/* ---- The list ---- */

struct enrol_record *enrol_find(const struct enrol_records *all, const char *name)
{
    const struct enrol_record wanted = {.name = name};
    return all->n > 0 ? bsearch(&wanted, all->v, all->n, sizeof(wanted), compare_names) : NULL;
}

struct enrol_record *enrol_find_key(const struct enrol_records *all, const char *key_or_token)
{
    for (size_t i = 0; *key_or_token && i < all->n; i++)
        if (strcmp(all->v[i].key, key_or_token) == 0 || strcmp(all->v[i].token, key_or_token) == 0)
            return &all->v[i];
    return NULL;
}

void enrol_put(struct enrol_records *all, struct enrol_record r)
{
    struct enrol_record *at = enrol_find(all, r.name);
    if (!at) {
        all->v = mem_realloc(all->v, (all->n + 1) * sizeof(r));
        for (at = &all->v[all->n++]; at > all->v && compare_names(at - 1, &r) > 0; at--)
            at[0] = at[-1];
    }
    *at = r;
}

void enrol_remove(struct enrol_records *all, struct enrol_record *r)
{
    all->n--;
    memmove(r, r + 1, (size_t)(all->v + all->n - r) * sizeof(*r));
}

/* ---- One record ---- */

bool enrol_is_guest_of(const struct enrol_record *r, const char *inviter)
{
    size_t n = strlen(inviter);
    return strncmp(r->name, inviter, n) == 0 && r->name[n] == '/';
}

bool enrol_has_expired(const struct enrol_record *r, int64_t now_s)
{
    return (r->until_s > 0 && now_s > r->until_s) || (!*r->key && now_s > r->expires_s);
}

const char *enrol_target(const struct enrol_records *all, const char *entry, struct arena *arena)
{
    const struct enrol_record *r = enrol_find(all, entry);
    return r ? arena_printf(arena, "localhost:%d", (int)r->listen) : entry;
}

const char *enrol_describe(const struct enrol_record *r, struct arena *arena)
{
    AUTO(buf_fini) struct buf text = {0};
    if (r->listen > 0)
        buf_printf(&text, r->shares ? "share (hub port %d)%s" : "listen %d%s", (int)r->listen,
                   r->publishes ? " (published)" : "");
    for (size_t i = 0; i < r->reach.n; i++)
        buf_printf(&text, "%sreach %s", text.n > 0 ? ", " : "", r->reach.v[i]);
    return text.n > 0 ? arena_string(arena, buf_slice(&text)) : "none";
}

bool enrol_name_is_valid(const char *name)
{
    size_t n = strspn(name, NAME_CHARACTERS);
    return !name[n] && n <= ENROL_NAME_MAX && name[0] != '-' && strpbrk(name, LETTERS);
}

bool enrol_address_parse(const char *host_and_port, struct address *out)
{
    char canonical[ADDRESS_TEXT_MAX];
    return address_parse(host_and_port, out, NULL) == RC_OK && !out->is_path && out->port > 0 &&
           out->name[0] && out->name[0] != '-' &&
           !out->name[strspn(out->name, NAME_CHARACTERS ".:")] &&
           strcmp(address_format(out, canonical), host_and_port) == 0;
}

const char *enrol_key_text(struct slice blob, struct arena *arena)
{
    AUTO(buf_fini) struct buf line = {0};
    ssh_line_write(blob, "", &line);
    return arena_string(arena, text_trim_space(buf_slice(&line)));
}

const char *enrol_fingerprint(const char *key, struct arena *arena)
{
    AUTO(buf_fini) struct buf blob = {0};
    struct ssh_key parsed;
    if (ssh_line_read(slice_str(key), &blob, NULL) != RC_OK ||
        ssh_key_parse(buf_slice(&blob), &parsed, NULL) != RC_OK ||
        strcmp(enrol_key_text(buf_slice(&blob), arena), key) != 0)
        return "";
    return ssh_key_fingerprint(&parsed, arena_alloc(arena, SSH_FINGERPRINT_MAX));
}
