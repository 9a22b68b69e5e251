#include "ssh/policy/graph.h"

#include "core/base/mem.h"
#include "ssh/policy/equivalents.h"

/* Every endpoint is shown, and a real service if somebody reaches it. */
static bool is_shown(const struct permit_survey *s, const struct permit_survey_target *p)
{
    struct permit_verdict v;
    for (const struct permit_survey_key *k = s->keys; k && !p->is.account; k = k->next)
        if (permit_survey_reaches(s, k, p, &v))
            return true;
    return p->is.account != NULL;
}

static char *describe(const struct permit_survey *s, const struct permit_survey_target *p)
{
    const struct permit_survey_key *owner = permit_survey_owner(s, &p->is);
    const char *unknown = p->held ? p->is.owner : "the first key that listens";
    if (!p->is.account)
        return mem_strdup("real service");
    return mem_printf("%s endpoint, %s %s", p->is.published ? "published" : "virtual",
                      p->held ? "owned by" : "for", owner ? owner->name : unknown);
}

void permit_graph_text(const struct permit_survey *s, struct buf *out)
{
    size_t before = out->n;
    for (const struct permit_survey_target *p = s->targets; p; p = p->next) {
        if (!is_shown(s, p))
            continue;
        AUTO(mem_free_at) char *kind = describe(s, p);
        buf_printf(out, "%s (%s)\n", p->label, kind);
        for (const struct permit_survey_key *k = s->keys; k; k = k->next) {
            struct permit_verdict v;
            char where[SSHCONF_WHERE_MAX];
            if (permit_survey_reaches(s, k, p, &v))
                buf_printf(out, "  <- %-8s %-16s %s %s\n", k->login.account, k->name,
                           sshconf_where(v.at, where), v.rule);
        }
    }
    if (out->n == before)
        buf_append_str(out, "No key can reach anything except its own tunnel endpoints.\n");
}

/* ---- The picture; lengths are pixels ---- */

enum { MARGIN = 24, TOP = 60, ROW = 60, BOX_HEIGHT = 46, LETTER = 8, WIDTH = 860 };

struct column {
    unsigned x;
    unsigned width;
};

static const struct column left = {MARGIN, 230};
static const struct column right = {WIDTH - MARGIN - 370, 370};

enum way { BY_OWNING, BY_LINE, BY_INVITATION, BY_POLICY };

static const struct {
    const char *name;
    const char *color; /* of Okabe and Ito's, which the colour-blind can tell apart */
    const char *dashes;
} ways[] = {[BY_OWNING] = {"owner", "#8c959f", " stroke-dasharray='4 4'"},
            [BY_LINE] = {"permitted", "#0072b2", ""},
            [BY_INVITATION] = {"invited", "#009e73", ""},
            [BY_POLICY] = {"granted", "#d55e00", ""}};

/* The code of the first character, which is taken; a question mark for what XML cannot have. */
static unsigned take_letter(const uint8_t **text)
{
    unsigned code = *(*text)++;
    unsigned more = (unsigned)(code >= 0xc0) + (code >= 0xe0) + (code >= 0xf0);
    if (more > 0)
        code &= 0x3fu >> more;
    for (; more > 0 && (**text & 0xc0) == 0x80; more--)
        code = code << 6 | (*(*text)++ & 0x3fu);
    return more == 0 && code >= ' ' && code < 0xd800 ? code : '?';
}

/* Tenants write comments and paths, and a browser shows them. */
static void escape(const char *text, size_t letters_max, struct buf *out)
{
    const uint8_t *rest = (const uint8_t *)text;
    for (size_t n = 0; *rest && n < letters_max; n++) {
        unsigned code = take_letter(&rest);
        if (code > '~' || code == '<' || code == '>' || code == '&')
            buf_printf(out, "&#%u;", code);
        else
            buf_append_u8(out, (uint8_t)code);
    }
    buf_append_str(out, *rest ? "&#8230;" : "");
}

static void begin_group(const char *tooltip, struct buf *out)
{
    buf_append_str(out, "<g><title>");
    escape(tooltip, SIZE_MAX, out);
    buf_append_str(out, "</title>");
}

static void begin_folded_group(const char *tooltip, const struct buf *others, struct buf *out)
{
    AUTO(mem_free_at)
    char *whole =
        others->n ? mem_printf("%s; also in %.*s", tooltip, (int)others->n, (const char *)others->p)
                  : mem_strdup(tooltip);
    begin_group(whole, out);
}

static void draw_box(struct column c, unsigned y, const char *fill, const char *title,
                     const char *detail, struct buf *out)
{
    buf_printf(out,
               "<rect x='%u' y='%u' width='%u' height='%d' rx='6' fill='%s' stroke='#afb8c1'/>",
               c.x, y, c.width, BOX_HEIGHT, fill);
    buf_printf(out, "<text x='%u' y='%u' font-family='monospace' font-weight='bold'>", c.x + 12,
               y + 19);
    escape(title, c.width / LETTER - 3, out);
    buf_printf(out, "</text><text x='%u' y='%u' font-size='11' fill='#57606a'>", c.x + 12, y + 36);
    escape(detail, c.width / LETTER + 4, out);
    buf_append_str(out, "</text>");
}

static void draw_arrow(enum way way, unsigned x1, unsigned y1, unsigned x2, unsigned y2,
                       struct buf *out)
{
    unsigned middle = (x1 + x2) / 2;
    buf_printf(out,
               "<path d='M%u %u C%u %u %u %u %u %u' fill='none' stroke='%s' stroke-width='2'%s/>",
               x1, y1, middle, y1, middle, y2, x2 - 8, y2, ways[way].color, ways[way].dashes);
    buf_printf(out, "<path d='M%u %u l-9 -4 v8 z' fill='%s'/>", x2, y2, ways[way].color);
}

static bool is_drawn(const struct permit_equivalents *equivalents,
                     const struct permit_survey_key *k)
{
    return !k->refusal && permit_equivalents_is_first(equivalents, k->login.account);
}

static enum way way_of(const struct permit_verdict *v)
{
    struct slice rule = slice_str(v->rule);
    if (slice_has_prefix(rule, SLICE_LIT("grants")) || slice_has_prefix(rule, SLICE_LIT("owners")))
        return BY_POLICY;
    if (slice_has_prefix(rule, SLICE_LIT("permitlisten")))
        return BY_INVITATION;
    return slice_has_prefix(rule, SLICE_LIT("this key owns")) ? BY_OWNING : BY_LINE;
}

static void draw_arrows(const struct permit_survey *s, const struct permit_equivalents *equivalents,
                        const struct permit_survey_target *p, unsigned y, struct buf *out)
{
    struct permit_verdict v;
    char where[SSHCONF_WHERE_MAX];
    unsigned gaps = 1;
    unsigned drawn = 0;
    unsigned from = TOP + BOX_HEIGHT / 2;
    for (const struct permit_survey_key *k = s->keys; k; k = k->next)
        gaps += is_drawn(equivalents, k) && permit_survey_reaches(s, k, p, &v);
    for (const struct permit_survey_key *k = s->keys; k; k = k->next) {
        if (!is_drawn(equivalents, k))
            continue;
        if (permit_survey_reaches(s, k, p, &v)) {
            AUTO(mem_free_at) char *why = mem_printf("%s %s", sshconf_where(v.at, where), v.rule);
            begin_group(why, out);
            draw_arrow(way_of(&v), left.x + left.width, from, right.x,
                       y + BOX_HEIGHT * ++drawn / gaps, out);
            buf_append_str(out, "</g>\n");
        }
        from += ROW;
    }
}

/* These two return where their column ends. */
static unsigned draw_keys(const struct permit_survey *s,
                          const struct permit_equivalents *equivalents, struct buf *out)
{
    unsigned y = TOP;
    for (const struct permit_survey_key *k = s->keys; k; k = k->next) {
        if (!is_drawn(equivalents, k))
            continue;
        AUTO(buf_fini) struct buf others = {0};
        size_t n = permit_equivalents_list(equivalents, k->login.account, &others);
        const char *kind = k->login.options.cert_authority ? "certificates" : "key";
        AUTO(mem_free_at)
        char *detail = n ? mem_printf("%s in %s and %zu more", kind, k->login.account, n)
                         : mem_printf("%s in account %s", kind, k->login.account);
        begin_folded_group(k->login.fingerprint, &others, out);
        draw_box(left, y, "#f6f8fa", k->name, detail, out);
        buf_append_str(out, "</g>\n");
        y += ROW;
    }
    return y;
}

static unsigned draw_targets(const struct permit_survey *s,
                             const struct permit_equivalents *equivalents, struct buf *out)
{
    unsigned y = TOP;
    for (const struct permit_survey_target *p = s->targets; p; p = p->next) {
        if (!is_shown(s, p) || !permit_equivalents_is_first(equivalents, p->is.account))
            continue;
        AUTO(buf_fini) struct buf others = {0};
        size_t n = permit_equivalents_list(equivalents, p->is.account, &others);
        AUTO(mem_free_at) char *own = describe(s, p);
        AUTO(mem_free_at)
        char *kind = n ? mem_printf("%s; in %zu accounts", own, n + 1) : mem_strdup(own);
        const char *fill = p->is.published ? "#fff8c5" : "#ddf4ff";
        begin_folded_group(p->label, &others, out);
        draw_box(right, y, p->is.account ? fill : "#ffffff", p->label, kind, out);
        buf_append_str(out, "</g>\n");
        draw_arrows(s, equivalents, p, y, out);
        y += ROW;
    }
    return y;
}

void permit_graph_svg(const struct permit_survey *s, struct buf *out)
{
    AUTO(buf_fini) struct buf body = {0};
    struct permit_equivalents *equivalents = permit_equivalents_find(s);
    unsigned keys_end = draw_keys(s, equivalents, &body);
    unsigned targets_end = draw_targets(s, equivalents, &body);
    permit_equivalents_free(equivalents);
    unsigned legend = (keys_end > targets_end ? keys_end : targets_end) + 12;
    unsigned height = legend + MARGIN;
    buf_printf(out,
               "<svg xmlns='http://www.w3.org/2000/svg' width='%d' height='%u' viewBox='0 0 %d %u' "
               "font-family='sans-serif' font-size='13' fill='#1f2328'>\n"
               "<rect width='%d' height='%u' fill='#ffffff'/>\n"
               "<text x='%d' y='38' font-size='18' font-weight='bold'>Who can reach what</text>\n",
               WIDTH, height, WIDTH, height, WIDTH, height, MARGIN);
    buf_append_slice(out, buf_slice(&body));
    for (enum way way = 0; way < ARRAY_LEN(ways); way++) {
        unsigned x = MARGIN + 140 * way;
        draw_arrow(way, x, legend, x + 36, legend, out);
        buf_printf(out, "<text x='%u' y='%u'>%s</text>\n", x + 44, legend + 4, ways[way].name);
    }
    buf_append_str(out, "</svg>\n");
}
