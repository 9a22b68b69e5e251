#include "doctor/status/chart.h"

#include "core/text/gotext.h"
#include "doctor/status/html.h"

#define HEIGHT    100  /* of the plot, in SVG units; a slot is one unit wide */
#define VALUE_MAX 1e14 /* larger values are drawn as this one */

/* The smallest scale, so that the noise of an idle cluster stays flat. */
static const double scale_min[] = {
    [CHART_PER_SECOND] = 10,
    [CHART_SECONDS] = 0.01,
    [CHART_BYTES] = 1e6,
};

/* Return the smallest of 1, 2, 5, 10, 20, ... times `least` that is not below the peak. Such a
 * scale rarely changes between two views of the page. */
static double scale_for(double peak, double least)
{
    static const double steps[] = {2, 2.5, 2};
    double scale = least;
    for (size_t i = 0; scale < peak; i++)
        scale *= steps[i % ARRAY_LEN(steps)];
    return scale;
}

static void append_value(double value, enum chart_unit unit, struct buf *out)
{
    if (value < 0) {
        buf_append_str(out, HTML_DASH);
    } else if (unit == CHART_BYTES) {
        go_size((uint64_t)value, out);
    } else if (unit == CHART_SECONDS) {
        html_latency(value, out);
    } else {
        html_measure(value, out);
        buf_append_str(out, "/s");
    }
}

static int y_of(double value, double scale)
{
    return HEIGHT - (int)(value / scale * HEIGHT + 0.5);
}

/* Append one subpath for each run of known values. If `closed`, it encloses the area below. */
static void append_path(const double *values, double scale, bool closed, struct buf *out)
{
    for (size_t i = 0; i < SERIES_SLOTS; i++) {
        if (values[i] < 0)
            continue;
        if (i == 0 || values[i - 1] < 0)
            buf_printf(out, "M%zu %d", i, closed ? HEIGHT : y_of(values[i], scale));
        buf_printf(out, "L%zu %d", i, y_of(values[i], scale));
        if (closed && (i + 1 == SERIES_SLOTS || values[i + 1] < 0))
            buf_printf(out, "V%d", HEIGHT);
    }
}

/* A series that began in the last quarter of the plot leaves room to say why the rest is empty. */
static bool is_new(const double *values)
{
    size_t first = 0;
    while (first < SERIES_SLOTS && values[first] < 0)
        first++;
    return first >= SERIES_SLOTS * 3 / 4;
}

static void append_plot(const struct chart *c, const double *values, struct buf *out)
{
    const int width = SERIES_SLOTS - 1;
    double peak = -1;
    for (size_t i = 0; i < SERIES_SLOTS; i++)
        peak = values[i] > peak ? values[i] : peak;
    double scale = scale_for(peak, scale_min[c->unit]);
    buf_append_str(out, "<div class=axis aria-hidden=true>");
    append_value(scale, c->unit, out);
    buf_printf(out,
               "</div><svg class=plot viewBox=\"0 0 %d %d\" preserveAspectRatio=none role=img "
               "aria-label=\"Highest value in ten minutes: ",
               width, HEIGHT);
    append_value(peak, c->unit, out);
    buf_printf(out, "\"><path class=grid d=\"M0 0H%dM0 %dH%d\"/><path class=area d=\"", width,
               HEIGHT, width);
    append_path(values, scale, true, out);
    buf_append_str(out, "\"/><path class=line d=\"");
    append_path(values, scale, false, out);
    buf_append_str(out, "\"/>");
    if (values[width] >= 0)
        buf_printf(out, "<path class=now d=\"M%d %dh0\"/>", width, y_of(values[width], scale));
    buf_append_str(out, "</svg>");
    if (is_new(values))
        buf_append_str(out, "<p class=note>Collecting data</p>");
    buf_append_str(out, "<div class=axis aria-hidden=true><span>10 min ago</span>"
                        "<span>now</span></div>");
}

void chart_draw(const struct chart *c, struct buf *out)
{
    double values[SERIES_SLOTS];
    series_read(c->series, c->now_s, values);
    for (size_t i = 0; i < SERIES_SLOTS; i++)
        values[i] = values[i] > VALUE_MAX ? VALUE_MAX : values[i];
    buf_printf(out, "<figure><figcaption>%s <b>", c->title);
    append_value(values[SERIES_SLOTS - 1], c->unit, out);
    buf_append_str(out, "</b></figcaption>");
    if (!c->value_only)
        append_plot(c, values, out);
    buf_append_str(out, "</figure>\n");
}
