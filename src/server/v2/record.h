/* record - v2 users and roles: their JSON form, grants and revocations, and key pattern matching.
 *
 * Requests, responses and the store use the same JSON, which is read and written as in etcd 3.4
 * (etcdserver/api/v2auth): field names are case-insensitive, unknown fields are ignored, and a list
 * that was never set is null. A parsed record points only into the arena and the JSON text. */
#ifndef MOAT_SERVER_V2_RECORD_H
#define MOAT_SERVER_V2_RECORD_H

#include "core/base/arena.h"
#include "core/text/json_lex.h"

#define V2_RECORD_BYTES_MAX (256u << 10) /* maximum size of a user or role as JSON */
/* Maximum length of a user's list of roles, and of a role's lists of read and write key
 * patterns. */
#define V2_RECORD_NAMES_MAX 4096u

struct v2_names {
    struct slice *v;
    size_t n;
    bool given; /* false if the JSON value is null, which differs from [] */
};

/* The key patterns that may be read and written. A pattern is a key, or a key prefix followed by
 * '*'. */
struct v2_permissions {
    struct v2_names read;
    struct v2_names write;
    bool given; /* For grant and revoke: false if the request omits the field. */
};

struct v2_user {
    struct slice name;
    struct slice password; /* plaintext in a request; a hash in the store */
    struct v2_names roles;
    struct v2_names grant;
    struct v2_names revoke;
};

struct v2_role {
    struct slice name;
    struct v2_permissions permissions;
    struct v2_permissions grant;
    struct v2_permissions revoke;
};

/* Parse the first JSON value in the text. Returns RC_MALFORMED for invalid input, and RC_LIMIT if
 * it exceeds V2_RECORD_BYTES_MAX or V2_RECORD_NAMES_MAX. */
MUST_USE enum rc v2_user_parse(struct slice json, struct arena *arena, struct v2_user *out);
MUST_USE enum rc v2_role_parse(struct slice json, struct arena *arena, struct v2_role *out);
/* Return a JSON lexer for the text of a user or role. The lexer skips a byte-order mark. If the
 * text is too long, the lexer is already in the error state RC_LIMIT. */
struct json_lex v2_record_lex(struct slice json);
/* Parse a JSON list of strings, or null. */
void v2_names_parse(struct json_lex *l, struct arena *arena, struct v2_names *out);

/* Append a user or role as JSON. A user is written without the fields `grant` and `revoke`, and
 * without the password if the password is empty. */
void v2_user_json(struct buf *out, const struct v2_user *u);
void v2_role_json(struct buf *out, const struct v2_role *r);

bool v2_names_have(const struct v2_names *names, struct slice name);
void v2_names_sort(struct v2_names *names); /* names->v must not be NULL */
/* If u is the user "root", make sure that u has the role "root". */
void v2_user_attach_root(struct v2_user *u, struct arena *arena);

/* Apply the request's grants and then its revocations to the user or role; the resulting lists are
 * sorted. Returns false if something is granted twice, or if a role is revoked that was not
 * granted. In that case etcd's error message is appended to `why`, and the caller must discard the
 * user or role. */
MUST_USE bool v2_user_merge(struct v2_user *u, const struct v2_user *request, struct arena *arena,
                            struct buf *why);
MUST_USE bool v2_role_merge(struct v2_role *r, const struct v2_role *request, struct arena *arena,
                            struct buf *why);

/* Return true if one of the patterns matches the key. If recursive is true, the pattern must also
 * match everything below the key, which requires a '*'. */
bool v2_patterns_match(const struct v2_names *patterns, struct slice key, bool recursive);

#endif
