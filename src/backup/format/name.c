/* name - writes and parses the names of objects. Each name has exactly one spelling. */
#include "backup/format/name.h"

#include "core/base/rd.h"
#include "core/base/value.h"
#include "core/text/time_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#define REVISION_DIGITS 19
#define TIME_DIGITS     13
#define RUN_DIGITS      8
#define PART_DIGITS     6

static const char *const folders[BACKUP_TIMELINE_KINDS] = {
    [BACKUP_MANIFEST] = "/base/", [BACKUP_PART] = "/base/", [BACKUP_LOG] = "/log/",
    [BACKUP_MARK] = "/mark/",     [BACKUP_META] = "/meta/",
};

const char *backup_name_text(const struct backup_name *n, char out[BACKUP_NAME_MAX])
{
    char first[24] = "";
    char suffix[16] = "";
    if (n->kind == BACKUP_MARKER) {
        snprintf(out, BACKUP_NAME_MAX, "%s", BACKUP_MARKER_NAME);
        return out;
    }
    if (n->kind == BACKUP_DRILL) {
        snprintf(out, BACKUP_NAME_MAX, "drill/%0*" PRId64, TIME_DIGITS, n->time_ms);
        return out;
    }
    if (n->kind == BACKUP_LOG)
        snprintf(first, sizeof(first), "%0*" PRId64 "-", REVISION_DIGITS, n->first);
    else if (n->kind == BACKUP_PART)
        snprintf(suffix, sizeof(suffix), ".%0*" PRIu32, PART_DIGITS, n->part);
    else if (n->kind == BACKUP_MANIFEST)
        snprintf(suffix, sizeof(suffix), ".manifest");
    snprintf(out, BACKUP_NAME_MAX, "%s%s%s%0*" PRId64 "-%0*" PRId64 "-%0*" PRIx32 "%s", n->timeline,
             folders[n->kind], first, REVISION_DIGITS, n->last, TIME_DIGITS, n->time_ms, RUN_DIGITS,
             n->run, suffix);
    return out;
}

static bool take(struct rd *r, const char *word)
{
    if (!slice_has_prefix(r->in, slice_str(word)))
        return false;
    r->in = slice_skip(r->in, strlen(word));
    return true;
}

static void expect(struct rd *r, const char *word)
{
    r->failed |= !take(r, word);
}

/* The maximum leaves room to compute the next revision. */
static int64_t number(struct rd *r, size_t digits, unsigned base)
{
    struct slice text = rd_bytes(r, digits);
    uint64_t v = 0;
    for (size_t i = 0; i < text.n; i++)
        r->failed |= text.p[i] >= 'A' && text.p[i] <= 'F';
    r->failed |= value_digits(text, base, INT64_MAX - 1, &v) != RC_OK;
    return (int64_t)v;
}

static void parse_in_timeline(struct rd *r, struct backup_name *n)
{
    struct slice id = rd_bytes(r, BACKUP_TIMELINE_MAX - 1);
    while (n->kind < BACKUP_TIMELINE_KINDS && !take(r, folders[n->kind]))
        n->kind++;
    if (!backup_timeline_id_valid(id) || n->kind == BACKUP_TIMELINE_KINDS) {
        r->failed = true;
        return;
    }
    memcpy(n->timeline, id.p, id.n);
    if (n->kind == BACKUP_LOG) {
        n->first = number(r, REVISION_DIGITS, 10);
        r->failed |= n->first == 0;
        expect(r, "-");
    }
    n->last = number(r, REVISION_DIGITS, 10);
    r->failed |= n->last == 0 || n->last < n->first;
    expect(r, "-");
    n->time_ms = number(r, TIME_DIGITS, 10);
    expect(r, "-");
    n->run = (uint32_t)number(r, RUN_DIGITS, 16);
    if (n->kind == BACKUP_MANIFEST && !take(r, ".manifest")) {
        expect(r, ".");
        n->kind = BACKUP_PART;
        n->part = (uint32_t)number(r, PART_DIGITS, 10);
    }
}

bool backup_name_parse(struct slice text, struct backup_name *out)
{
    struct rd r = {text, false};
    struct backup_name n = {0};
    if (take(&r, BACKUP_MARKER_NAME)) {
        n.kind = BACKUP_MARKER;
    } else if (take(&r, "drill/")) {
        n.kind = BACKUP_DRILL;
        n.time_ms = number(&r, TIME_DIGITS, 10);
    } else {
        parse_in_timeline(&r, &n);
    }
    if (rd_done(&r) != RC_OK)
        return false;
    *out = n;
    return true;
}

struct backup_name backup_name_of_part(const struct backup_name *manifest, uint32_t part)
{
    struct backup_name n = *manifest;
    n.kind = BACKUP_PART;
    n.part = part;
    return n;
}

void backup_timeline_id(int64_t now_ms, uint16_t random, char out[BACKUP_TIMELINE_MAX])
{
    size_t n = strlen(time_text(now_ms / 1000, "%Y%m%dT%H%M%SZ", out, BACKUP_TIMELINE_MAX));
    snprintf(out + n, BACKUP_TIMELINE_MAX - n, "-%04x", random);
}

bool backup_timeline_id_valid(struct slice text)
{
    struct rd r = {text, false};
    number(&r, 8, 10);
    expect(&r, "T");
    number(&r, 6, 10);
    expect(&r, "Z-");
    number(&r, 4, 16);
    return rd_done(&r) == RC_OK;
}

int64_t backup_timeline_began_ms(const char *id)
{
    struct tm tm = {0};
    const time_t seconds = strptime(id, "%Y%m%dT%H%M%SZ", &tm) ? timegm(&tm) : 0;
    return seconds > 0 ? (int64_t)seconds * 1000 : 0;
}

const char *backup_time_text(int64_t time_ms, char out[BACKUP_TIME_MAX])
{
    return time_text(time_ms / 1000, TIME_TEXT_RFC3339, out, BACKUP_TIME_MAX);
}

const char *backup_time_text_ms(int64_t time_ms, char out[BACKUP_TIME_MAX])
{
    size_t n = strcspn(backup_time_text(time_ms, out), "Z");
    snprintf(out + n, BACKUP_TIME_MAX - n, ".%03dZ", (int)(time_ms % 1000));
    return out;
}
