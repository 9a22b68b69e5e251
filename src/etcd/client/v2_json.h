/* v2_json - reads the JSON of the v2 API's answers.
 *
 * A cursor whose first failure sticks. As in Go, null stands for any empty value.
 *
 *     while (client_v2_json_member(&j, &first, &name))
 *         if (slice_eq(name, SLICE_LIT("id"))) id = client_v2_json_text(&j);
 *         else client_v2_json_skip(&j);
 */
#ifndef MOAT_ETCD_CLIENT_V2_JSON_H
#define MOAT_ETCD_CLIENT_V2_JSON_H

#include "core/text/json_lex.h"
#include "etcd/client/v2.h"

struct client_v2_json { /* {.lex.all = text, .arena = arena} is at the beginning */
    struct json_lex lex;
    struct arena *arena; /* takes what is read */
    struct buf scratch;
    bool of_keys; /* there etcd's client has one text for all that is no JSON */
};

struct client_v2_texts {
    struct slice *v; /* each with a zero behind it */
    size_t n;
};

/* Is there another member of the object, or element of the array? *first is true before the first.
 * A name is good until the next text is read. */
bool client_v2_json_member(struct client_v2_json *j, bool *first, struct slice *name);
bool client_v2_json_element(struct client_v2_json *j, bool *first);

struct slice client_v2_json_text(struct client_v2_json *j); /* with a zero behind it */
struct client_v2_texts client_v2_json_texts(struct client_v2_json *j);
uint64_t client_v2_json_number(struct client_v2_json *j); /* whole; a negative one is 0 */
bool client_v2_json_bool(struct client_v2_json *j);
void client_v2_json_skip(struct client_v2_json *j);

/* Move the elements that were gathered in a buf into the arena. */
void *client_v2_json_keep(struct client_v2_json *j, struct buf *elements);

/* Free the cursor. RC_MALFORMED unless the text was one value, of the shape that was read. */
MUST_USE enum rc client_v2_json_end(struct client_v2_json *j, struct client_v2_failure *f);

/* For a refusal about members, users or roles: its message becomes the failure. Never RC_OK. */
enum rc client_v2_json_refusal(const struct client_v2_answer *a, struct client_v2_failure *f);

#endif
