/* error - the error codes, messages and HTTP statuses of the v2 API.
 *
 * Source: etcd 3.4, etcdserver/api/v2error. */
#ifndef MOAT_DB_V2STORE_ERROR_H
#define MOAT_DB_V2STORE_ERROR_H

#include "core/base/buf.h"

/* X(name, errorCode, HTTP status, message) */
#define V2_ERROR_TABLE(X)                                                                          \
    X(KEY_NOT_FOUND, 100, 404, "Key not found")                                                    \
    X(TEST_FAILED, 101, 412, "Compare failed")                                                     \
    X(NOT_FILE, 102, 403, "Not a file")                                                            \
    X(NOT_DIR, 104, 400, "Not a directory")                                                        \
    X(NODE_EXIST, 105, 412, "Key already exists")                                                  \
    X(ROOT_READ_ONLY, 107, 400, "Root is read only")                                               \
    X(DIR_NOT_EMPTY, 108, 403, "Directory not empty")                                              \
    X(UNAUTHORIZED, 110, 401, "The request requires user authentication")                          \
    X(PREV_VALUE_REQUIRED, 201, 400, "PrevValue is Required in POST form")                         \
    X(TTL_NAN, 202, 400, "The given TTL in POST form is not a number")                             \
    X(INDEX_NAN, 203, 400, "The given index in POST form is not a number")                         \
    X(INVALID_FIELD, 209, 400, "Invalid field")                                                    \
    X(INVALID_FORM, 210, 400, "Invalid POST form")                                                 \
    X(REFRESH_VALUE, 211, 400, "Value provided on refresh")                                        \
    X(REFRESH_TTL_REQUIRED, 212, 400, "A TTL must be provided on refresh")                         \
    X(RAFT_INTERNAL, 300, 500, "Raft Internal Error")                                              \
    X(EVENT_INDEX_CLEARED, 401, 400, "The event in requested index is outdated and cleared")

#define V2_ERROR_ENUM(name, code, status, message) V2_##name = (code),
enum v2_code { V2_OK = 0, V2_ERROR_TABLE(V2_ERROR_ENUM) };
#undef V2_ERROR_ENUM

/* The result of a request, apart from the response body. */
struct v2_outcome {
    enum v2_code code;
    uint64_t index; /* value of the X-Etcd-Index header */
    bool created;   /* the request created a node */
};

/* Return the HTTP status: 200, 201 if a node was created, or the status of the error. */
unsigned v2_status(const struct v2_outcome *o);

/* Append the JSON body of an error response, followed by a newline. An empty cause is omitted. */
void v2_error_json(struct buf *out, enum v2_code code, struct slice cause, uint64_t index);

#endif
