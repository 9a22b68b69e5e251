/* value - parses the text of a setting from any source.
 *
 * This module handles choices, lists and the types of the flag table. core/base/value.h parses
 * numbers, sizes, durations and booleans. */
#ifndef MOAT_ETCD_CONF_VALUE_H
#define MOAT_ETCD_CONF_VALUE_H

#include "etcd/conf/conf.h"
#include "etcd/conf/table.h"

/* Find the position of text in a list such as "a|b|c", ignoring case. Returns RC_NOT_FOUND if it is
 * absent. */
MUST_USE enum rc conf_parse_choice(const char *choices, const char *text, unsigned *out);

/* Split a comma-separated list. Items are trimmed, duplicates are dropped, and the order is kept.
 * "" gives an empty list. */
void conf_parse_strings(const char *text, struct conf_strings *out);
void conf_strings_fini(struct conf_strings *strings);

/* Return a copy of text without surrounding blanks and quotation marks. Names, paths and verbatim
 * flags are copied unchanged, and are checked later. */
MUST_USE char *conf_value_trim(const struct conf_flag *flag, const char *text);

/* Return RC_INVALID if the path has invisible characters or syntax that a shell should have
 * expanded. err gets only the reason. */
MUST_USE enum rc conf_path_check(const char *path, struct err *err);

/* Validate a trimmed value while settings are still being read. On failure, err has only the
 * reason. The value of a CONF_CHOICE flag that has its own error message (flag->bad) is accepted
 * here and checked later. */
MUST_USE enum rc conf_value_check(const struct conf_flag *flag, const char *text, struct err *err);

/* Return true if two valid texts mean the same value for this flag. */
bool conf_value_same(const struct conf_flag *flag, const char *a, const char *b);

/* Store a validated text in the flag's field of out. An empty list of URLs stays empty. */
void conf_value_store(const struct conf_flag *flag, const char *text, struct conf *out);

#endif
