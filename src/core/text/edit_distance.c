#include "core/text/edit_distance.h"

#include "core/base/must.h"

size_t edit_distance(struct slice word, const char *known, enum edit_rules rules)
{
    size_t rows[3][64 + 1]; /* only the last three rows of the table are needed */
    const uint8_t *a = word.p;
    const uint8_t *b = (const uint8_t *)known;
    size_t n = strlen(known);
    int fold = rules == EDIT_IGNORE_CASE ? 0x20 : 0;
    must(n < ARRAY_LEN(rows[0]));
    for (size_t j = 0; j <= n; j++)
        rows[0][j] = j;
    for (size_t i = 1; i <= word.n; i++) {
        size_t *row = rows[i % 3];
        const size_t *above = rows[(i + 2) % 3];
        const size_t *second = rows[(i + 1) % 3];
        row[0] = i;
        for (size_t j = 1; j <= n; j++) {
            size_t replace = above[j - 1] + ((a[i - 1] | fold) != (b[j - 1] | fold));
            size_t insert = 1 + (above[j] < row[j - 1] ? above[j] : row[j - 1]);
            row[j] = replace < insert ? replace : insert;
            bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
            if (rules == EDIT_ALLOW_SWAPS && swapped && second[j - 2] < row[j])
                row[j] = second[j - 2] + 1;
        }
    }
    return rows[word.n % 3][n];
}
