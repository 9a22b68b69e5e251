/* doc - parses a JSON file into a tree whose nodes keep their position in the file, for error
 * messages.
 *
 * Comments and trailing commas are ignored, because files that people edit often have them. */
#ifndef MOAT_PKI_CFSSL_DOC_H
#define MOAT_PKI_CFSSL_DOC_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "pki/cfssl/inner.h"

#define DOC_DEPTH_MAX    32  /* maximum nesting depth */
#define DOC_WARNINGS_MAX 100 /* finding the position of a warning scans the file */

enum node_kind { NODE_NULL, NODE_BOOL, NODE_NUMBER, NODE_STRING, NODE_ARRAY, NODE_OBJECT };

struct node {
    enum node_kind kind;
    bool truth;
    bool asked;        /* this object member has been looked up (see doc_warn_unknown) */
    struct slice name; /* the key, if this node is a member of an object */
    const char *text;  /* the value of a string, or a number as written */
    size_t at;
    struct node *first; /* first child of an array or object */
    struct node *next;
};

struct doc {
    const char *path; /* "-" means standard input */
    struct buf bytes;
    struct arena arena;
    struct node *root;
    size_t *warnings; /* their number; a pointer, because readers have a const doc */
};

/* Read and parse a file of UTF-8 JSON, whose top-level value may have any type. Failures are
 * reported with `code`. The message for a syntax error is prefixed with `before`. */
MUST_USE enum rc doc_read(struct cfssl *c, const char *path, enum cfssl_code code,
                          const char *before, struct doc *out);
void doc_fini(struct doc *t);

/* Like doc_read, but parse the text that is already in t->bytes. */
MUST_USE enum rc doc_parse(struct cfssl *c, enum cfssl_code code, const char *before,
                           struct doc *t);

/* Set the advice that is printed after an error, prefixed with the node's "file:line:column: ". */
void doc_help(struct cfssl *c, const struct doc *t, const struct node *n, const char *fmt, ...)
    PRINTF(4, 5);
void doc_warn(const struct cfssl *c, const struct doc *t, const struct node *n, const char *fmt,
              ...) PRINTF(4, 5);

/* Return the member of an object with the given name, or NULL if it is missing or null. As in Go,
 * the name is case-insensitive, and the last duplicate wins. */
struct node *doc_member(const struct node *object, const char *name);

/* Get the value of an object's member. *out is unchanged if the member is missing. Fails if the
 * value has the wrong type. */
MUST_USE enum rc doc_string(struct cfssl *c, const struct doc *t, const struct node *object,
                            const char *name, const char **out);
MUST_USE enum rc doc_bool(struct cfssl *c, const struct doc *t, const struct node *object,
                          const char *name, bool *out);
MUST_USE enum rc doc_unsigned(struct cfssl *c, const struct doc *t, const struct node *object,
                              const char *name, unsigned *out);
/* Like doc_unsigned, for a CA's path length: -1 means no limit and leaves *out unchanged. */
MUST_USE enum rc doc_path_length(struct cfssl *c, const struct doc *t, const struct node *object,
                                 const char *name, unsigned *out);
/* Fail if the node is not of the given kind. A NULL node is accepted. */
MUST_USE enum rc doc_expect(struct cfssl *c, const struct doc *t, const struct node *n,
                            const char *name, enum node_kind kind);

/* Warn about the members of an object that were never looked up. Their names are probably
 * misspelled. */
void doc_warn_unknown(const struct cfssl *c, const struct doc *t, const struct node *object);

#endif
