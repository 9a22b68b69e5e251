/* fuzz: doctor/cluster */
/* Any bytes as the texts that a surveyed server sends: an error in its status, the date of a
 * response, and its metrics page. */
#include "core/base/must.h"
#include "doctor/cluster/answers.h"
#include "doctor/cluster/metric.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct slice text = slice_of(data, size);
    struct pb_alarm_member alarm;
    struct metric_histogram histogram;
    int64_t date_s = 0;
    if (answers_parse_alarm(text, &alarm))
        must(alarm.alarm == PB_ALARM_TYPE_NOSPACE || alarm.alarm == PB_ALARM_TYPE_CORRUPT);
    if (answers_parse_date(text, &date_s))
        must(date_s >= 0 && date_s < INT64_MAX / NS_PER_S);
    must(metric_find_label(text, "a", "b").n <= size);
    must(metric_find_count(text, "a") >= 0);
    metric_histogram_find(text, "a", &histogram);
    (void)metric_quantile(&histogram, NULL, 0.99);
    struct slice rest = text;
    for (struct metric_line line; metric_next_line(&rest, "a", &line);)
        must(line.value <= 1e12 && metric_line_label(&line, "b").n <= line.labels.n);
    return 0;
}
