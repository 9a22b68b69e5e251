#include "access/graph/picture.h"

#include "core/base/mem.h"
#include "core/text/diagram.h"

#include <stdlib.h>

enum {
    WIDTH = 1180,
    BOX_STEP = DIAGRAM_BOX_HEIGHT + 6,
    STRIP_STEP = DIAGRAM_STRIP_HEIGHT + 4,
    STRIP_OFFSET = (DIAGRAM_BOX_HEIGHT - DIAGRAM_STRIP_HEIGHT) / 2, /* aligns a strip with a box */
    BAND_GAP = 10,
    FRAME_BYTES = 256, /* of diagram_begin and diagram_end */
};

static const struct diagram_column whole = {DIAGRAM_MARGIN, WIDTH - 2 * DIAGRAM_MARGIN};
static const struct diagram_column credentials = {DIAGRAM_MARGIN, 280, .keeps_ends = true};
static const struct diagram_column endpoints = {368, 300, .keeps_ends = true};
static const struct diagram_column prefixes = {732, WIDTH - DIAGRAM_MARGIN - 732,
                                               .keeps_ends = true};

/* ---- One band ---- */

static const struct diagram_pen *pen_of(const char *verb)
{
    static const struct diagram_pen pens[] = {
        {"read", DIAGRAM_BLUE},  {"write", DIAGRAM_RED},   {"write-only", DIAGRAM_RED, true},
        {"may", DIAGRAM_PURPLE}, {"reach", DIAGRAM_GREEN}, {"listen", DIAGRAM_GREEN, true},
        {"", DIAGRAM_GRAY},
    };
    const struct diagram_pen *pen = pens;
    while (*pen->name && strcmp(pen->name, verb) != 0)
        pen++;
    return pen;
}

static struct diagram_point middle_of(unsigned x, unsigned top_of_box)
{
    return (struct diagram_point){x, top_of_box + DIAGRAM_BOX_HEIGHT / 2};
}

static struct diagram_point exit_of(struct diagram_column c, unsigned top_of_box)
{
    return middle_of(c.x + c.width, top_of_box);
}

static const char *text_of(struct buf *b)
{
    buf_append_u8(b, '\0');
    return (const char *)b->p;
}

static void describe(const struct access_graph_edge *e, bool cites, struct buf *out)
{
    buf_printf(out, "%s%s %s", out->n ? "; " : "", e->verb, e->target);
    if (cites && *e->source)
        buf_printf(out, " (%s)", e->source);
}

static const char *fill_of(const struct access_graph_edge *e, struct diagram_column c)
{
    bool has_all_keys = e->effect ? strcmp(e->target, access_may_name(ACCESS_MAY_ROOT)) == 0 ||
                                        strcmp(e->target, access_may_name(ACCESS_MAY_SNAPSHOT)) == 0
                                  : key_interval_equal(e->keys, key_interval_all());
    return c.x == endpoints.x ? PICTURE_FILL_SSH
           : has_all_keys     ? PICTURE_FILL_WIDE
                              : PICTURE_FILL_PLAIN;
}

/* Draw the edges from the box at the height `top` in one column to the next column. Returns the
 * height at which the next box can start. */
static unsigned draw_edges(struct access_graph_edges edges, bool cites, struct diagram_column from,
                           struct diagram_column to, unsigned top, struct buf *out)
{
    size_t shown = edges.n < PICTURE_RIGHTS_MAX ? edges.n : PICTURE_RIGHTS_MAX;
    for (size_t i = 0; i < shown; i++) {
        AUTO(buf_fini) struct buf tooltip = {0};
        AUTO(buf_fini) struct buf text = {0};
        const struct access_graph_edge *e = &edges.v[i];
        size_t n = i + 1 < shown ? 1 : edges.n - i;
        const char *verb = n == 1 ? e->verb : "and";
        unsigned y = top + (unsigned)i * STRIP_STEP;
        for (size_t k = 0; k < n; k++)
            describe(&e[k], cites, &tooltip);
        if (n > 1)
            buf_printf(&text, "%zu more rights", n);
        else
            buf_printf(&text, "%s%s%s", e->target, e->effect ? ": " : "",
                       e->effect ? e->effect : "");
        diagram_begin_group(text_of(&tooltip), out);
        diagram_arrow(pen_of(verb), exit_of(from, top), middle_of(to.x, y), out);
        diagram_strip(to, y + STRIP_OFFSET, n == 1 ? fill_of(e, to) : PICTURE_FILL_PLAIN, verb,
                      text_of(&text), out);
        diagram_end_group(out);
    }
    return top + BOX_STEP + (shown > 1 ? (unsigned)(shown - 1) * STRIP_STEP - STRIP_OFFSET : 0);
}

static unsigned draw_ssh_key(const struct access_graph_user *u, const struct access_graph_key *key,
                             unsigned top, struct buf *out)
{
    AUTO(mem_free_at) char *detail = mem_printf("SSH key in account %s", key->account);
    AUTO(mem_free_at) char *tooltip = mem_printf("%s: %s, %s", u->label, detail, key->fingerprint);
    diagram_begin_group(tooltip, out);
    diagram_box(credentials, top, PICTURE_FILL_SSH, u->label, detail, out);
    diagram_end_group(out);
    return draw_edges(key->addresses, true, credentials, endpoints, top, out);
}

/* Users with the same rights, in the order of their names. */
struct band {
    const struct access_graph_user *const *users;
    size_t n;
};

static unsigned draw_logins(struct band band, const char *detail, unsigned top, struct buf *out)
{
    size_t shown = band.n < PICTURE_NAMES_MAX ? band.n : PICTURE_NAMES_MAX;
    struct access_graph_edges rights = band.users[0]->rights;
    for (size_t i = 0; i < shown; i++) {
        AUTO(buf_fini) struct buf names = {0};
        size_t n = i + 1 < shown ? 1 : band.n - i;
        unsigned y = top + (unsigned)i * BOX_STEP;
        AUTO(mem_free_at) char *more = mem_printf("and %zu more users", n);
        for (size_t k = 0; k < n; k++)
            buf_printf(&names, "%s%s", k ? ", " : "", band.users[i + k]->label);
        diagram_begin_group(text_of(&names), out);
        diagram_box(credentials, y, PICTURE_FILL_PLAIN, n == 1 ? band.users[i]->label : more,
                    detail, out);
        diagram_end_group(out);
        diagram_arrow(pen_of(""), exit_of(credentials, y), middle_of(endpoints.x, top), out);
    }
    diagram_strip(endpoints, top + STRIP_OFFSET, PICTURE_FILL_PLAIN, "use",
                  rights.n ? "client API" : "client API, but no key", out);
    unsigned names_end = top + (unsigned)shown * BOX_STEP;
    /* Users who share a band get their rights from different lines or roles. */
    unsigned rights_end = draw_edges(rights, band.n == 1, endpoints, prefixes, top, out);
    return names_end > rights_end ? names_end : rights_end;
}

static unsigned draw_band(struct band band, const char *login, unsigned y, struct buf *out)
{
    const struct access_graph_user *u = band.users[0];
    diagram_rule(whole, y, out);
    y += BAND_GAP;
    for (size_t k = 0; k < u->ssh_keys_n; k++)
        y = draw_ssh_key(u, &u->ssh_keys[k], y, out);
    if (u->has_login)
        y = draw_logins(band, login, y, out);
    return y + BAND_GAP - (BOX_STEP - DIAGRAM_BOX_HEIGHT);
}

/* ---- Users who share a band ---- */

static int compare_rights(const struct access_graph_user *x, const struct access_graph_user *y)
{
    if (x->ssh_keys_n > 0 || y->ssh_keys_n > 0)
        return x->ssh_keys_n == 0 ? -1 : y->ssh_keys_n == 0 ? 1 : (x > y) - (x < y);
    int order = (x->rights.n > y->rights.n) - (x->rights.n < y->rights.n);
    for (size_t i = 0; order == 0 && i < x->rights.n; i++) {
        order = strcmp(x->rights.v[i].verb, y->rights.v[i].verb);
        order = order ? order : strcmp(x->rights.v[i].target, y->rights.v[i].target);
    }
    return order;
}

static int by_rights(const void *a, const void *b)
{
    const struct access_graph_user *x = *(const struct access_graph_user *const *)a;
    const struct access_graph_user *y = *(const struct access_graph_user *const *)b;
    int order = compare_rights(x, y);
    return order ? order : (x > y) - (x < y);
}

/* Return one band for each user. It is empty unless the user is the first of those who share it. */
static const struct band *find_bands(const struct access_graph *g, struct arena *a)
{
    const struct access_graph_user **v = arena_alloc(a, (g->users_n + 1) * sizeof(void *));
    struct band *bands = arena_zalloc(a, (g->users_n + 1) * sizeof(*bands));
    for (size_t i = 0; i < g->users_n; i++)
        v[i] = &g->users[i];
    qsort(v, g->users_n, sizeof(void *), by_rights);
    for (size_t first = 0, end = 0; first < g->users_n; first = end) {
        while (end < g->users_n && compare_rights(v[first], v[end]) == 0)
            end++;
        bands[v[first] - g->users] = (struct band){&v[first], end - first};
    }
    return bands;
}

/* ---- The image ---- */

static unsigned draw_anyone(unsigned y, struct buf *out)
{
    const struct access_graph_edge all = {"write", "*", .source = "", .keys = key_interval_all()};
    const struct access_graph_user anyone = {
        .label = "anyone", .has_login = true, .rights = {&all, 1}};
    const struct access_graph_user *const users[] = {&anyone};
    return draw_band((struct band){users, 1}, "authentication is disabled", y, out);
}

static size_t draw(const struct access_graph *g, const char *heading, size_t bytes_max,
                   struct buf *out)
{
    AUTO(arena_fini) struct arena arena = {0};
    AUTO(buf_fini) struct buf body = {0};
    const struct band *bands = find_bands(g, &arena);
    size_t left_out = g->users_n;
    unsigned y = heading ? DIAGRAM_TOP + 10 : 16;
    diagram_label((struct diagram_point){credentials.x, y}, "SSH key or certificate", &body);
    diagram_label((struct diagram_point){endpoints.x, y}, "Endpoint", &body);
    diagram_label((struct diagram_point){prefixes.x, y}, "Key prefix", &body);
    y = g->is_open ? draw_anyone(y + BAND_GAP, &body) : y + BAND_GAP;
    for (size_t i = 0; i < g->users_n; i++) {
        size_t before = body.n;
        if (bands[i].n == 0)
            continue;
        unsigned end = draw_band(bands[i], "certificate or password", y, &body);
        if (body.n > bytes_max - FRAME_BYTES) {
            body.n = before;
            if (before > bytes_max / 2)
                break;
            continue; /* one huge band must not hide the others */
        }
        y = end;
        left_out -= bands[i].n;
    }
    diagram_begin(WIDTH, heading ? y + DIAGRAM_MARGIN : y, heading, out);
    buf_append_slice(out, buf_slice(&body));
    diagram_end(out);
    return left_out;
}

void access_picture(const struct access_graph *g, struct buf *out)
{
    draw(g, "Who can reach what", SIZE_MAX, out);
}

size_t access_picture_inline(const struct access_graph *g, size_t bytes_max, struct buf *out)
{
    return draw(g, NULL, bytes_max, out);
}
