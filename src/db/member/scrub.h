/* scrub - verifies the database and then the WAL in the background, to find damage that no client
 * reads. It runs soon after startup, and then at intervals of member_options.scrub_ns.
 *
 * Damage to the database goes to storage_report_damage. A damaged WAL segment, whoever finds it, is
 * trimmed once its entries are durable in the database and the database has been verified again. */
#ifndef MOAT_DB_MEMBER_SCRUB_H
#define MOAT_DB_MEMBER_SCRUB_H

#include "db/member/member.h"

#define SCRUB_FIRST_MS 1000u  /* delay after startup */
#define SCRUB_RETRY_MS 10000u /* delay after a scrub was abandoned */
/* Steps are short and the pauses between them long, so that few requests share the disk or a core
 * with the scrub. A pause is a multiple of the last step's duration. */
#define SCRUB_STEP_BYTES   (256u << 10)
#define SCRUB_PAUSE_FACTOR 9u
#define SCRUB_PAUSE_MS_MIN 4u
#define SCRUB_PAUSE_MS_MAX 100u
/* Writes cannot reuse pages during a scrub. It stops pausing when the unused space in the file has
 * grown by this size plus a quarter of the data. */
#define SCRUB_GROWTH_BYTES (16u << 20)

/* Like state_shrink and state_is_shrinking, but a scrub that holds free pages is abandoned. */
void member_shrink(struct member *m);
bool member_is_shrinking(const struct member *m);

/* ---- Private to this folder ---- */

struct scrub;

struct scrub *scrub_new(struct member *m);
/* Wait for the current step only. Accepts NULL. */
void scrub_free(struct scrub *s);
/* Call this in each event loop iteration. */
void scrub_turn(struct scrub *s);

#endif
