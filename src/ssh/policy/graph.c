#include "ssh/policy/graph.h"

#include "core/base/mem.h"
#include "core/text/diagram.h"
#include "ssh/policy/equivalents.h"

/* Show every tunnel endpoint, but show a real service only if some key can reach it. */
static bool is_shown(const struct permit_survey *s, const struct permit_survey_target *p)
{
    struct permit_verdict v;
    return p->is.account || permit_survey_visitor(s, p, &(size_t){0}, &v);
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
        const struct permit_survey_key *k;
        struct permit_verdict v;
        for (size_t at = 0; (k = permit_survey_visitor(s, p, &at, &v));) {
            char where[SSHCONF_WHERE_MAX];
            buf_printf(out, "  <- %-8s %-16s %s %s\n", k->login.account, k->name,
                       sshconf_where(v.at, where), v.rule);
        }
    }
    if (out->n == before)
        buf_append_str(out, "No key can reach anything except its own tunnel endpoints.\n");
}

/* ---- SVG output; all lengths are in pixels ---- */

enum { ROW = 60, WIDTH = 860 };

static const struct diagram_column left = {DIAGRAM_MARGIN, 230};
static const struct diagram_column right = {WIDTH - DIAGRAM_MARGIN - 370, 370};

enum way { BY_OWNING, BY_LINE, BY_INVITATION, BY_POLICY };

static const struct diagram_pen ways[] = {[BY_OWNING] = {"owner", DIAGRAM_GRAY, .dashed = true},
                                          [BY_LINE] = {"permitted", DIAGRAM_BLUE},
                                          [BY_INVITATION] = {"invited", DIAGRAM_GREEN},
                                          [BY_POLICY] = {"granted", DIAGRAM_RED}};

static void begin_folded_group(const char *tooltip, const struct buf *others, struct buf *out)
{
    AUTO(mem_free_at)
    char *whole =
        others->n ? mem_printf("%s; also in %.*s", tooltip, (int)others->n, (const char *)others->p)
                  : mem_strdup(tooltip);
    diagram_begin_group(whole, out);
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
                        const struct permit_survey_target *p, const unsigned *key_y, unsigned y,
                        struct buf *out)
{
    struct permit_verdict v;
    char where[SSHCONF_WHERE_MAX];
    unsigned gaps = 1;
    unsigned drawn = 0;
    const struct permit_survey_key *k;
    for (size_t at = 0; (k = permit_survey_visitor(s, p, &at, &v));)
        gaps += is_drawn(equivalents, k);
    for (size_t at = 0; (k = permit_survey_visitor(s, p, &at, &v));) {
        if (is_drawn(equivalents, k)) {
            unsigned from = key_y[k->number] + DIAGRAM_BOX_HEIGHT / 2;
            AUTO(mem_free_at) char *why = mem_printf("%s %s", sshconf_where(v.at, where), v.rule);
            diagram_begin_group(why, out);
            diagram_arrow(&ways[way_of(&v)], (struct diagram_point){left.x + left.width, from},
                          (struct diagram_point){right.x, y + DIAGRAM_BOX_HEIGHT * ++drawn / gaps},
                          out);
            diagram_end_group(out);
        }
    }
}

/* Draw the keys in the left column. Return the y coordinate at which the column ends. */
static unsigned draw_keys(const struct permit_survey *s,
                          const struct permit_equivalents *equivalents, unsigned *key_y,
                          struct buf *out)
{
    unsigned y = DIAGRAM_TOP;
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
        diagram_box(left, y, "#f6f8fa", k->name, detail, out);
        diagram_end_group(out);
        key_y[k->number] = y;
        y += ROW;
    }
    return y;
}

static unsigned draw_targets(const struct permit_survey *s,
                             const struct permit_equivalents *equivalents, const unsigned *key_y,
                             struct buf *out)
{
    unsigned y = DIAGRAM_TOP;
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
        diagram_box(right, y, p->is.account ? fill : "#ffffff", p->label, kind, out);
        diagram_end_group(out);
        draw_arrows(s, equivalents, p, key_y, y, out);
        y += ROW;
    }
    return y;
}

void permit_graph_svg(const struct permit_survey *s, struct buf *out)
{
    AUTO(buf_fini) struct buf body = {0};
    struct permit_equivalents *equivalents = permit_equivalents_find(s);
    AUTO(mem_free_at)
    unsigned *key_y = mem_calloc(s->keys ? s->last_key->number + 1 : 1, sizeof(*key_y));
    unsigned keys_end = draw_keys(s, equivalents, key_y, &body);
    unsigned targets_end = draw_targets(s, equivalents, key_y, &body);
    permit_equivalents_free(equivalents);
    unsigned legend = (keys_end > targets_end ? keys_end : targets_end) + 12;
    diagram_begin(WIDTH, legend + DIAGRAM_MARGIN, "Who can reach what", out);
    buf_append_slice(out, buf_slice(&body));
    for (enum way way = 0; way < ARRAY_LEN(ways); way++) {
        unsigned x = DIAGRAM_MARGIN + 140 * way;
        diagram_arrow(&ways[way], (struct diagram_point){x, legend},
                      (struct diagram_point){x + 36, legend}, out);
        diagram_label((struct diagram_point){x + 44, legend + 4}, ways[way].name, out);
    }
    diagram_end(out);
}
