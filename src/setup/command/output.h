/* output - the result of `moat init`, `moat join` and `moat leave` with -w json.
 *
 * Standard output gets exactly one object: the first result or failure. Everything else that the
 * process prints goes to standard error. Without output_use_json, these functions print nothing. */
#ifndef MOAT_SETUP_COMMAND_OUTPUT_H
#define MOAT_SETUP_COMMAND_OUTPUT_H

#include "core/text/fields.h"

struct output { /* a NULL string is printed as "" */
    const char *name;
    uint64_t member_id;
    const char *state;
    bool outbound;          /* printed only if it is set */
    const char *client_dir; /* supplies the endpoints, and the name if that is NULL */
    const char *replaced;   /* the machine ID of a replaced key; printed only if it is set */
    const char *trust;      /* a bundle to approve; printed only if it is set */
    bool is_init;           /* print the following fields */
    struct texts tokens;
    const char *recovery_key_file;
};

/* Return the ID that `moat pki list` shows for a client directory, or "" if it is unreadable. */
const char *output_machine_id(const char *dir, struct arena *arena);

void output_use_json(void);
bool output_is_due(void);    /* the object has yet to be printed */
int output_descriptor(void); /* where the object goes, or -1 if it is not due */
void output_close(void);     /* another process has printed the object */
struct json_writer;
void output_finish(struct json_writer *w); /* ends and prints a result of another form */
void output_result(const struct output *o, bool changed);
void output_failure(const char *error, struct slice fix);

#endif
