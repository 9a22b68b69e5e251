/* doc - a JSON file as a tree whose nodes know their place in it.
 *
 * Comments and a comma too many, which people leave in such files, are taken as if they were not
 * there. */
#ifndef MOAT_PKI_CFSSL_DOC_H
#define MOAT_PKI_CFSSL_DOC_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "pki/cfssl/inner.h"

#define DOC_DEPTH_MAX 32 /* values in values */

enum node_kind { NODE_NULL, NODE_BOOL, NODE_NUMBER, NODE_STRING, NODE_ARRAY, NODE_OBJECT };

struct node {
    enum node_kind kind;
    bool truth;
    bool asked;        /* somebody wanted this member of an object */
    struct slice name; /* of a member */
    const char *text;  /* a string's; a number as it is written */
    size_t at;
    struct node *first; /* of an array or an object */
    struct node *next;
};

struct doc {
    const char *path; /* "-": standard input */
    struct buf bytes;
    struct arena arena;
    struct node *root;
};

/* Read the file; its text is JSON in UTF-8, of any kind. Fails with code, before standing in front
 * of what is wrong with the text. */
MUST_USE enum rc doc_read(struct cfssl *c, const char *path, enum cfssl_code code,
                          const char *before, struct doc *out);
void doc_fini(struct doc *t);

/* Parse bytes that are there already, in t->bytes. */
MUST_USE enum rc doc_parse(struct cfssl *c, enum cfssl_code code, const char *before,
                           struct doc *t);

/* Say what to do about a node: "file:line:column: …". */
void doc_help(struct cfssl *c, const struct doc *t, const struct node *n, const char *fmt, ...)
    PRINTF(4, 5);
void doc_warn(const struct cfssl *c, const struct doc *t, const struct node *n, const char *fmt,
              ...) PRINTF(4, 5);

/* The member of an object; its case does not matter, and the last one counts, as in Go. NULL: there
 * is none, or it is null. */
struct node *doc_member(const struct node *object, const char *name);

/* The value of a member, if it is there; else *out stays. Fails if it is of another kind. */
MUST_USE enum rc doc_string(struct cfssl *c, const struct doc *t, const struct node *object,
                            const char *name, const char **out);
MUST_USE enum rc doc_bool(struct cfssl *c, const struct doc *t, const struct node *object,
                          const char *name, bool *out);
MUST_USE enum rc doc_unsigned(struct cfssl *c, const struct doc *t, const struct node *object,
                              const char *name, unsigned *out);
/* The same for a path length, where -1 means no limit and leaves *out as it is. */
MUST_USE enum rc doc_path_length(struct cfssl *c, const struct doc *t, const struct node *object,
                                 const char *name, unsigned *out);
/* Fails unless n, which may be NULL, is of the kind. */
MUST_USE enum rc doc_expect(struct cfssl *c, const struct doc *t, const struct node *n,
                            const char *name, enum node_kind kind);

/* Warn of members that nobody has asked for: mistyped names, most likely. */
void doc_warn_unknown(const struct cfssl *c, const struct doc *t, const struct node *object);

#endif
