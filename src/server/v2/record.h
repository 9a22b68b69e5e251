/* record - users and roles of the v2 API: their JSON, how they change, what a role allows.
 *
 * Requests, answers and the store have the same JSON, read and written as by etcd 3.4
 * (etcdserver/api/v2auth): names of members in any case, unknown members ignored, null for a list
 * that was never set. All memory of a record is in the arena, or borrowed from the text. */
#ifndef MOAT_SERVER_V2_RECORD_H
#define MOAT_SERVER_V2_RECORD_H

#include "core/base/arena.h"
#include "core/text/json_lex.h"

#define V2_RECORD_BYTES_MAX (256u << 10) /* of a user or role as JSON */
#define V2_RECORD_NAMES_MAX 4096u        /* roles of a user; patterns of a role, of each kind */

struct v2_names {
    struct slice *v;
    size_t n;
    bool given; /* else null, which differs from [] */
};

/* Patterns: a key, or the beginning of keys and a '*'. */
struct v2_permissions {
    struct v2_names read;
    struct v2_names write;
    bool given; /* of grant and revoke: else they are left out */
};

struct v2_user {
    struct slice name;
    struct slice password; /* in a request; in the store its hash */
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

/* Read the first value of the text. RC_MALFORMED; RC_LIMIT: one of the limits above. */
MUST_USE enum rc v2_user_parse(struct slice json, struct arena *arena, struct v2_user *out);
MUST_USE enum rc v2_role_parse(struct slice json, struct arena *arena, struct v2_role *out);
/* A cursor for such a text: behind a byte-order mark, and failed with RC_LIMIT if it is too long.
 */
struct json_lex v2_record_lex(struct slice json);
/* Read a list of strings, or null. */
void v2_names_parse(struct json_lex *l, struct arena *arena, struct v2_names *out);

/* Append it; a user without grant and revoke, and without its password if that is empty. */
void v2_user_json(struct buf *out, const struct v2_user *u);
void v2_role_json(struct buf *out, const struct v2_role *r);
void v2_names_json(struct buf *out, const struct v2_names *names);

bool v2_names_have(const struct v2_names *names, struct slice name);
void v2_names_sort(struct v2_names *names); /* v is not NULL */
/* The user root always has the role root. */
void v2_user_attach_root(struct v2_user *u, struct arena *arena);

/* Carry out the grants of a request, then its revokes; the lists come out sorted. False: something
 * is granted twice, or a role is revoked that was not granted; etcd's sentence for that is appended
 * to why, and the record is to be dropped. */
MUST_USE bool v2_user_merge(struct v2_user *u, const struct v2_user *request, struct arena *arena,
                            struct buf *why);
MUST_USE bool v2_role_merge(struct v2_role *r, const struct v2_role *request, struct arena *arena,
                            struct buf *why);

/* Does one of the patterns match the key? recursive: … and all below it, which takes a '*'. */
bool v2_patterns_match(const struct v2_names *patterns, struct slice key, bool recursive);

#endif
