/* words - the small values of sshd's files: numbers, hosts with ports, dates. */
#ifndef MOAT_SSH_CONFIG_WORDS_H
#define MOAT_SSH_CONFIG_WORDS_H

#include "core/base/arena.h"

/* A copy with a zero behind it. */
char *sshconf_strdup(struct arena *arena, struct slice word);
/* An array of n items that only this function has made, with room for one more. */
MUST_USE void *sshconf_grow(struct arena *arena, const void *items, size_t n, size_t size);

/* False: the word is no such thing. */
MUST_USE bool sshconf_count(const char *word, uint32_t max, uint32_t *out);
MUST_USE bool sshconf_tcp_port(const char *word, uint16_t *out); /* not 0; "ssh", "https" */
/* "host", "host:rest" or "[host]:rest". rest is NULL if there is none. */
MUST_USE bool sshconf_host_split(const char *word, struct slice *host, const char **rest);

/* YYYYMMDD[HHMM[SS]], in local time unless Z or UTC follows; as seconds since 1970. */
MUST_USE bool sshconf_date(const char *word, uint64_t *out);
/* "2020-06-22T12:00:00", in local time, as sshd logs it. Returns out. */
#define SSHCONF_DATE_MAX 32
const char *sshconf_date_text(uint64_t seconds, char out[SSHCONF_DATE_MAX]);
/* Load the time zone now, so that dates need no file later, in a sandbox. */
void sshconf_zone_load(void);

#endif
