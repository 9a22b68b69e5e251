/* print - prints a response to standard output in the format selected by --write-out.
 *
 * JSON and protobuf output is generated from the message tables. Each command supplies its own
 * functions for the human-readable formats. */
#ifndef MOAT_CMD_CTL_PRINT_H
#define MOAT_CMD_CTL_PRINT_H

#include "cmd/ctl/inner.h"

struct print_form {
    const struct wire_message *message;
    void (*simple)(const struct ctl *ctl, const void *reply);
    void (*fields)(const struct ctl *ctl, const void *reply); /* NULL if not supported */
    void (*table)(const struct ctl *ctl, const void *reply);  /* NULL if not supported */
    /* A function that writes the JSON output in place of the generic code, for responses that
     * etcd's client converts to structs of its own. Such responses cannot be printed as protobuf
     * unless `protobuf` is set. */
    void (*json)(const void *reply, struct buf *out);
    bool protobuf;
    /* In protobuf format, print only the response header, as etcd's client does. The header must be
     * the response's first field. */
    bool header_alone;
    bool hex_ids; /* --hex also applies to the IDs in JSON output */
};

/* Print a response in the selected format. Returns EXIT_OK or, if the format is not supported,
 * EXIT_BAD_FEATURE after printing the error. */
int print_reply(const struct ctl *ctl, const struct print_form *form, const void *reply);

int print_unsupported(const char *format);

void print_slice(struct slice s); /* writes to standard output */
void print_buf(struct buf *b);    /* prints the buffer and frees it */
void print_kv(const struct ctl *ctl, const struct pb_key_value *kv);

/* Helpers for --write-out=fields. */
void print_header(const struct ctl *ctl, const struct pb_response_header *h);
void print_header_fields(const struct ctl *ctl, const void *reply); /* for a header-only response */
void print_kv_fields(const struct ctl *ctl, const char *prefix, const struct pb_key_value *kv);
void print_quoted(const char *name, struct slice text); /* prints "Name" : "text" */
void print_id(const struct ctl *ctl, const char *name, uint64_t id);
void print_lease_id(const struct ctl *ctl, const char *name, int64_t id);
void print_bool(const char *name, bool v);

/* How to print a range response; used by get, lock and elect. */
extern const struct print_form print_range;
extern const struct print_form print_put;
extern const struct print_form print_del;
void print_event_type(const struct pb_event *e);

#endif
