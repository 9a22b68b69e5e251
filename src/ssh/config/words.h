/* words - parsers for simple values in sshd's files: numbers, host:port pairs and dates. */
#ifndef MOAT_SSH_CONFIG_WORDS_H
#define MOAT_SSH_CONFIG_WORDS_H

#include "core/base/arena.h"

/* Grow an array in the arena: return an array with the same n items and room for one more. `items`
 * must come from an earlier call of this function, unless n is 0. */
MUST_USE void *sshconf_grow(struct arena *arena, const void *items, size_t n, size_t size);

/* Each parser below returns false if the word is invalid. */
MUST_USE bool sshconf_count(const char *word, uint32_t max, uint32_t *out);
/* Accepts a nonzero port number, or a service name such as "ssh". */
MUST_USE bool sshconf_tcp_port(const char *word, uint16_t *out);
/* Split "host", "host:rest" or "[host]:rest". *rest is NULL if only a host is given. */
MUST_USE bool sshconf_host_split(const char *word, struct slice *host, const char **rest);

/* Parse YYYYMMDD[HHMM[SS]] into Unix seconds. The time is local unless Z or UTC follows. */
MUST_USE bool sshconf_date(const char *word, uint64_t *out);
/* Format a time as sshd logs it, in local time: "2020-06-22T12:00:00". Returns out. */
#define SSHCONF_DATE_MAX 32
const char *sshconf_date_text(uint64_t seconds, char out[SSHCONF_DATE_MAX]);
/* Load the time zone now, so that dates can be converted later in a sandbox without file access. */
void sshconf_zone_load(void);

#endif
