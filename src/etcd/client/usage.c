#include "etcd/client/usage.h"

#include <stdlib.h>

#define NEARLY_ALL    0.9
#define LARGEST_PARTS 10u /* a split is informative if this many parts hold half of the bytes */

static int64_t bytes_of(const struct pb_weight *w)
{
    return w ? w->bytes : 0;
}

/* Return a + sign * b. The arithmetic is unsigned, because a server may send any number. */
static struct pb_weight *add(struct arena *arena, const struct pb_weight *a, int sign,
                             const struct pb_weight *b)
{
    struct pb_weight *sum = arena_zalloc(arena, sizeof(*sum));
    if (a)
        *sum = *a;
    if (b) {
        sum->keys = (int64_t)((uint64_t)sum->keys + (uint64_t)sign * (uint64_t)b->keys);
        sum->bytes = (int64_t)((uint64_t)sum->bytes + (uint64_t)sign * (uint64_t)b->bytes);
        sum->revisions =
            (int64_t)((uint64_t)sum->revisions + (uint64_t)sign * (uint64_t)b->revisions);
    }
    return sum;
}

static int compare_groups(const void *left, const void *right)
{
    const struct pb_usage_group *a = left;
    const struct pb_usage_group *b = right;
    if (bytes_of(a->weight) != bytes_of(b->weight))
        return bytes_of(a->weight) < bytes_of(b->weight) ? 1 : -1;
    return slice_cmp(a->prefix, b->prefix);
}

/* A thousand small parts would hide the prefix that they share, but "/" is not worth naming. */
static bool is_informative(const struct pb_usage_response *parts)
{
    double bytes = 0;
    for (size_t i = 0; i < parts->groups_n && i < LARGEST_PARTS; i++)
        bytes += (double)bytes_of(parts->groups[i].weight);
    return parts->prefix.n == 1 ? parts->groups_n > 0 : 2 * bytes >= (double)bytes_of(parts->total);
}

static void replace_largest(struct arena *arena, const struct pb_usage_response *parts,
                            struct pb_usage_response *r)
{
    struct pb_usage_group *groups =
        arena_alloc(arena, (r->groups_n + parts->groups_n) * sizeof(*groups));
    size_t n = 0;
    for (size_t i = 1; i < r->groups_n; i++)
        groups[n++] = r->groups[i];
    for (size_t i = 0; i < parts->groups_n; i++)
        groups[n++] = parts->groups[i];
    if (parts->direct && parts->direct->revisions > 0)
        groups[n++] = (struct pb_usage_group){.prefix = parts->prefix, .weight = parts->direct};
    qsort(groups, n, sizeof(*groups), compare_groups);
    /* Keys may have changed between the two calls. */
    r->total = add(arena, add(arena, r->total, -1, r->groups[0].weight), 1, parts->total);
    r->unsplit = add(arena, r->unsplit, 1, parts->unsplit);
    r->groups = groups;
    r->groups_n = n;
}

void usage_expand(const struct usage_source *source, struct pb_usage_request request,
                  struct pb_usage_response *r)
{
    const struct slice delimiter = request.delimiter.n > 0 ? request.delimiter : SLICE_LIT("/");
    struct slice split = r->prefix;
    for (unsigned i = 0; i < USAGE_REQUESTS_MAX && r->groups_n > 0; i++) {
        struct pb_usage_response parts;
        const double bytes = (double)bytes_of(r->groups[0].weight);
        request.prefix = r->groups[0].prefix;
        if (bytes <= 0 || bytes < NEARLY_ALL * (double)bytes_of(r->total) ||
            request.prefix.n <= split.n || !slice_has_suffix(request.prefix, delimiter) ||
            !source->ask(source->arg, &request, &parts) || !is_informative(&parts))
            return;
        replace_largest(source->arena, &parts, r);
        split = parts.prefix;
    }
}
