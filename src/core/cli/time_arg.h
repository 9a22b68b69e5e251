/* time_arg - parses a point in time that a user gives on the command line. */
#ifndef MOAT_CORE_CLI_TIME_ARG_H
#define MOAT_CORE_CLI_TIME_ARG_H

#include "core/base/err.h"
#include "core/base/slice.h"

/* Parse a duration before now_ms, such as 90m or 2d, a time as time_arg_absolute does, or a time of
 * day such as 14:00, which means its most recent occurrence. Times are in milliseconds since 1970.
 * On failure, err lists the accepted forms. */
MUST_USE enum rc time_arg_parse(const char *text, int64_t now_ms, int64_t *out_ms, struct err *err);

enum time_arg_echo { TIME_ARG_ECHO_ALWAYS, TIME_ARG_ECHO_TIME_OF_DAY };

/* Parse the value of --FLAG as time_arg_parse does, at the current time. Print on standard error
 * which time it means, because the user may have had the local time zone in mind. */
MUST_USE enum rc time_arg_flag(const char *flag, const char *text, enum time_arg_echo echo,
                               int64_t *out_ms, struct err *err);

/* Like time_arg_flag with TIME_ARG_ECHO_ALWAYS, but reject a time in the future, which is usually a
 * local time without its zone. */
MUST_USE enum rc time_arg_past_flag(const char *flag, const char *text, int64_t *out_ms,
                                    struct err *err);

/* Parse a date, optionally followed by "T" or a space, HH:MM[:SS[.FRACTION]] and a time zone ("Z"
 * or an offset). This includes RFC 3339. A time without a zone is in UTC. */
MUST_USE bool time_arg_absolute(struct slice text, int64_t *out_ms);

#endif
