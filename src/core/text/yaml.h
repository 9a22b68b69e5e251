/* yaml - reads YAML documents into trees of nodes that record their position in the text.
 *
 * This is the only module that uses libyaml; its prefix is yml_ because yaml_ is the library's.
 * An alias is the same node as its anchor, so a tree can contain cycles: a recursive caller must
 * limit its depth.
 *
 * The limits below keep the work of libyaml and of the callers proportional to the size of the
 * text. Exceeding one of them is reported as YML_SYNTAX. */
#ifndef MOAT_CORE_TEXT_YAML_H
#define MOAT_CORE_TEXT_YAML_H

#include "core/base/arena.h"

#define YML_DEPTH_MAX       100         /* nesting of lists and mappings */
#define YML_ALIAS_BYTES_MAX (16u << 20) /* what the aliases of a document expand to */
#define YML_TAGS_MAX        16          /* %TAG directives of a document */
#define YML_TAG_BYTES_MAX   256         /* the prefix in a %TAG directive */

struct yml_position {
    unsigned line; /* counted from 1, as is the column */
    unsigned column;
};

struct yml_node {
    enum { YML_SCALAR, YML_SEQUENCE, YML_MAPPING } kind;
    bool plain;         /* an unquoted scalar that is not a block scalar */
    bool double_quoted; /* a double-quoted scalar, the only style with escapes */
    bool tagged;        /* the node has a tag, such as !name; the tag itself is not kept */
    struct yml_position at;
    unsigned end_line;
    struct slice text;              /* a scalar's text, followed by a NUL; empty for other kinds */
    size_t n;                       /* number of items or pairs; 0 for a scalar */
    const struct yml_node **keys;   /* the keys of a mapping */
    const struct yml_node **values; /* the values of a mapping, or the items of a sequence */
};

struct yml_error {
    enum { YML_SYNTAX, YML_ENCODING, YML_TOO_DEEP, YML_SECOND_DOCUMENT } kind;
    struct yml_position at; /* position of the error; for YML_ENCODING, use `offset` instead */
    size_t offset;
    const char *problem; /* libyaml's message, for YML_SYNTAX and YML_ENCODING */
    const char *context; /* what libyaml was reading, or "" */
    unsigned context_line;
};

struct yml_reader {
    struct yaml_parser_s *parser;
    struct slice unread;
    bool any_aliases;       /* set by a caller that limits the expansion of aliases itself */
    struct arena arena;     /* holds the nodes until yml_fini */
    struct yml_error error; /* set when a function returns false */
};

/* The reader borrows the text, and must not move, until yml_fini. */
void yml_init(struct yml_reader *r, struct slice text);
void yml_fini(struct yml_reader *r);

/* Read the next document. *root is NULL if there are no more documents. */
MUST_USE bool yml_read(struct yml_reader *r, const struct yml_node **root);

/* Check that text is at most one document, with collections nested at most depth_max deep. This
 * builds no tree, and stops at the first error. */
MUST_USE bool yml_check(struct slice text, int depth_max, struct yml_error *error);

#endif
