/* v2_json - reads the JSON responses of the v2 API.
 *
 * The reader is a cursor that remembers its first error. As in Go, null is accepted as the empty
 * value of any type. Read an object by calling client_v2_json_member in a loop, and then reading or
 * skipping each value. */
#ifndef MOAT_ETCD_CLIENT_V2_JSON_H
#define MOAT_ETCD_CLIENT_V2_JSON_H

#include "core/text/json_lex.h"
#include "etcd/client/v2.h"

struct client_v2_json { /* initialize with {.lex.all = text, .arena = arena} */
    struct json_lex lex;
    struct arena *arena; /* holds the values that are read */
    struct buf scratch;
    /* True if the text is a response of the keys API, for which etcd's client reports all invalid
     * JSON with the same error message. */
    bool of_keys;
};

struct client_v2_texts {
    struct slice *v; /* NUL-terminated strings */
    size_t n;
};

/* Advance to the next member of an object or element of an array, and return false at the end. Set
 * *first to true before the first call. *name is valid until the next string is read. */
bool client_v2_json_member(struct client_v2_json *j, bool *first, struct slice *name);
bool client_v2_json_element(struct client_v2_json *j, bool *first);

/* Read a string. The result is NUL-terminated. */
struct slice client_v2_json_text(struct client_v2_json *j);
struct client_v2_texts client_v2_json_texts(struct client_v2_json *j);
/* Read an integer. A negative number is returned as 0. */
uint64_t client_v2_json_number(struct client_v2_json *j);
bool client_v2_json_bool(struct client_v2_json *j);
void client_v2_json_skip(struct client_v2_json *j);

/* Move the array that was collected in `elements` into the arena. */
void *client_v2_json_keep(struct client_v2_json *j, struct buf *elements);

/* Free the cursor. Returns RC_MALFORMED unless the text was exactly one JSON value of the expected
 * structure. */
MUST_USE enum rc client_v2_json_end(struct client_v2_json *j, struct client_v2_failure *f);

/* Set *f to the message in an error response of the members, users or roles API. Never returns
 * RC_OK. */
enum rc client_v2_json_refusal(const struct client_v2_answer *a, struct client_v2_failure *f);

#endif
