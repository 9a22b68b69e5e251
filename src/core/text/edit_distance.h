/* edit_distance - measures how similar two words are, for "did you mean" suggestions. */
#ifndef MOAT_CORE_TEXT_EDIT_DISTANCE_H
#define MOAT_CORE_TEXT_EDIT_DISTANCE_H

#include "core/base/slice.h"

enum edit_rules {
    EDIT_IGNORE_CASE, /* Levenshtein distance, ignoring ASCII case */
    EDIT_ALLOW_SWAPS, /* case matters, and swapping two adjacent bytes counts as one edit */
};

/* Return the number of insertions, deletions and replacements that turn word into known. The
 * length of known must be at most 64 bytes. */
size_t edit_distance(struct slice word, const char *known, enum edit_rules rules);

#endif
