#include "core/text/yaml.h"

#include "core/base/mem.h"
#include "core/base/must.h"

#include <yaml.h>

static struct yml_position position_of(yaml_mark_t mark)
{
    return (struct yml_position){(unsigned)mark.line + 1, (unsigned)mark.column + 1};
}

static bool fail(const yaml_parser_t *p, struct yml_error *error)
{
    *error = (struct yml_error){.kind = p->error == YAML_READER_ERROR ? YML_ENCODING : YML_SYNTAX,
                                .at = position_of(p->problem_mark),
                                .offset = p->problem_offset,
                                .problem = p->problem ? p->problem : "out of memory",
                                .context = p->context ? p->context : "",
                                .context_line = position_of(p->context_mark).line};
    return false;
}

void yml_init(struct yml_reader *r, struct slice text)
{
    *r = (struct yml_reader){.parser = mem_alloc(sizeof(*r->parser))};
    int ready = yaml_parser_initialize(r->parser);
    must(ready);
    yaml_parser_set_input_string(r->parser, text.n ? text.p : (const uint8_t *)"", text.n);
}

void yml_fini(struct yml_reader *r)
{
    yaml_parser_delete(r->parser);
    free(r->parser);
    arena_fini(&r->arena);
}

/* libyaml refers to a node by its number, counted from 1. */
static struct yml_node convert(const yaml_node_t *from, const struct yml_node *all, struct arena *a)
{
    struct yml_node to = {.at = position_of(from->start_mark),
                          .end_line = position_of(from->end_mark).line,
                          .text = SLICE_LIT("")};
    if (from->type == YAML_SCALAR_NODE) {
        to.plain = from->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
        to.double_quoted = from->data.scalar.style == YAML_DOUBLE_QUOTED_SCALAR_STYLE;
        struct slice text = slice_of(from->data.scalar.value, from->data.scalar.length);
        to.text = slice_of(arena_string(a, text), text.n);
    } else if (from->type == YAML_SEQUENCE_NODE) {
        const yaml_node_item_t *items = from->data.sequence.items.start;
        to.kind = YML_SEQUENCE;
        to.n = (size_t)(from->data.sequence.items.top - items);
        to.values = arena_alloc(a, to.n * sizeof(void *));
        for (size_t i = 0; i < to.n; i++)
            to.values[i] = &all[items[i] - 1];
    } else {
        const yaml_node_pair_t *pairs = from->data.mapping.pairs.start;
        to.kind = YML_MAPPING;
        to.n = (size_t)(from->data.mapping.pairs.top - pairs);
        to.keys = arena_alloc(a, to.n * sizeof(void *));
        to.values = arena_alloc(a, to.n * sizeof(void *));
        for (size_t i = 0; i < to.n; i++) {
            to.keys[i] = &all[pairs[i].key - 1];
            to.values[i] = &all[pairs[i].value - 1];
        }
    }
    return to;
}

bool yml_read(struct yml_reader *r, const struct yml_node **root)
{
    yaml_document_t doc;
    if (!yaml_parser_load(r->parser, &doc))
        return fail(r->parser, &r->error);
    size_t n = (size_t)(doc.nodes.top - doc.nodes.start);
    struct yml_node *all = n > 0 ? arena_alloc(&r->arena, n * sizeof(*all)) : NULL;
    for (size_t i = 0; i < n; i++)
        all[i] = convert(&doc.nodes.start[i], all, &r->arena);
    yaml_document_delete(&doc);
    *root = all;
    return true;
}

bool yml_check(struct slice text, int depth_max, struct yml_error *error)
{
    AUTO(yml_fini) struct yml_reader r;
    int depth = 0;
    int documents = 0;
    yml_init(&r, text);
    for (yaml_event_type_t type = YAML_NO_EVENT; type != YAML_STREAM_END_EVENT;) {
        AUTO(yaml_event_delete) yaml_event_t event = {0};
        if (!yaml_parser_parse(r.parser, &event))
            return fail(r.parser, error);
        type = event.type;
        depth += type == YAML_SEQUENCE_START_EVENT || type == YAML_MAPPING_START_EVENT;
        depth -= type == YAML_SEQUENCE_END_EVENT || type == YAML_MAPPING_END_EVENT;
        documents += type == YAML_DOCUMENT_START_EVENT;
        if (depth > depth_max || documents > 1) {
            *error = (struct yml_error){documents > 1 ? YML_SECOND_DOCUMENT : YML_TOO_DEEP,
                                        position_of(event.start_mark)};
            return false;
        }
    }
    return true;
}

bool yml_find_tag(struct slice text, struct yml_position *at)
{
    AUTO(yml_fini) struct yml_reader r;
    yml_init(&r, text);
    for (bool more = slice_has_byte(text, '!'); more;) {
        AUTO(yaml_token_delete) yaml_token_t token = {0};
        more = yaml_parser_scan(r.parser, &token) && token.type != YAML_STREAM_END_TOKEN;
        if (token.type == YAML_TAG_TOKEN) {
            *at = position_of(token.start_mark);
            return true;
        }
    }
    return false;
}
