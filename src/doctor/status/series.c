#include "doctor/status/series.h"

#include <math.h>
#include <stdbool.h>

static size_t index_of(int64_t number)
{
    return (size_t)((uint64_t)number % SERIES_SLOTS);
}

static bool is_recent(const struct series *s, int64_t now)
{
    return now >= s->last && now - s->last <= SERIES_BRIDGE_SLOTS;
}

void series_add(struct series *s, int64_t now_s, double value)
{
    int64_t now = now_s / SERIES_SLOT_S;
    if (!isfinite(value) || value < 0)
        return;
    int64_t first = is_recent(s, now) && s->last < now ? s->last + 1 : now;
    for (int64_t number = first; number <= now; number++) {
        struct series_slot *slot = &s->slots[index_of(number)];
        if (slot->number != number)
            *slot = (struct series_slot){.number = number};
        slot->sum += value;
        slot->count++;
    }
    s->last = now;
}

void series_read(const struct series *s, int64_t now_s, double out[SERIES_SLOTS])
{
    int64_t now = now_s / SERIES_SLOT_S;
    int64_t newest = is_recent(s, now) ? s->last : now;
    for (size_t i = 0; i < SERIES_SLOTS; i++) {
        int64_t number = newest - (int64_t)(SERIES_SLOTS - 1 - i);
        const struct series_slot *slot = &s->slots[index_of(number)];
        out[i] = slot->number == number && slot->count > 0 ? slot->sum / slot->count : -1;
    }
}
