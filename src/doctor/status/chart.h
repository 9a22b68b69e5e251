/* chart - draws a series as a small chart with its current value and its scale. */
#ifndef MOAT_DOCTOR_STATUS_CHART_H
#define MOAT_DOCTOR_STATUS_CHART_H

#include "core/base/buf.h"
#include "doctor/status/series.h"

enum chart_unit { CHART_PER_SECOND, CHART_SECONDS, CHART_BYTES };

struct chart {
    const char *title;
    enum chart_unit unit;
    const struct series *series;
    int64_t now_s;
    bool value_only; /* omit the plot */
};

/* Append a figure element. The plot starts at zero, and has gaps where values are unknown. */
void chart_draw(const struct chart *c, struct buf *out);

#endif
