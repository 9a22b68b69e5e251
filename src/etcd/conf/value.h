/* value - parses the text of a setting, whichever source it came from.
 *
 * Numbers, sizes, durations and booleans are parsed by base/value; here are choices, lists and the
 * types of the table. */
#ifndef MOAT_ETCD_CONF_VALUE_H
#define MOAT_ETCD_CONF_VALUE_H

#include "etcd/conf/conf.h"
#include "etcd/conf/table.h"

/* The index of text in "a|b|c", in any case, or RC_NOT_FOUND. */
MUST_USE enum rc conf_parse_choice(const char *choices, const char *text, unsigned *out);

/* Split at commas, without blanks around; each text once, in the order given; "" gives an empty
 * list. */
void conf_parse_strings(const char *text, struct conf_strings *out);
void conf_strings_fini(struct conf_strings *strings);

/* A copy of text without blanks and quotation marks around it. Names, paths and what is verbatim
 * stay unchanged, and are checked later. */
MUST_USE char *conf_value_trim(const struct conf_flag *flag, const char *text);

/* RC_INVALID for a path with invisible characters, or one that a shell should have expanded. err
 * has only the reason. */
MUST_USE enum rc conf_path_check(const char *path, struct err *err);

/* Judge a trimmed text while settings are still being read. On failure err has the reason alone. A
 * choice with a sentence of its own (flag->bad) passes here. */
MUST_USE enum rc conf_value_check(const struct conf_flag *flag, const char *text, struct err *err);

/* Whether two texts that passed the check mean the same. */
bool conf_value_same(const struct conf_flag *flag, const char *a, const char *b);

/* Store a checked text into the flag's field. An empty list of URLs stays empty. */
void conf_value_store(const struct conf_flag *flag, const char *text, struct conf *out);

#endif
