/* fuzz: db/member */
/* A report that can be decoded is encoded to the same bytes, and any values in it are safe to use
 * for the round trip and the choice of a leader. */
#include "core/base/must.h"
#include "db/member/placement.h"
#include "db/member/round_trip.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void choose_leader(const struct condition *reported)
{
    struct condition own = *reported;
    own.disk = DISK_OK;
    own.priority = 0;
    struct placement_view view = {.voters = {{.id = 1, .condition = &own}}, .n = 1};
    for (size_t i = 0; i < reported->link_n; i++)
        view.voters[view.n++] = (struct placement_voter){
            .id = reported->links[i].peer, .condition = reported, .connected = true};
    const struct leader_choice choice = placement_choose_leader(&view);
    must(choice.reason == MOVE_NONE ||
         (condition_link_to(reported, choice.to) && !reported->unready));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    AUTO(buf_fini) struct buf out = {0};
    struct condition_report report;
    struct round_trip trip = {.first_ns = 1};
    if (condition_decode(slice_of(data, n), &report) != RC_OK)
        return 0;
    condition_encode(&report, &out);
    must(slice_eq(slice_of(data, n), buf_slice(&out)));
    round_trip_receive(&trip, &report.ping, UINT64_MAX / 2);
    must(round_trip_high_us(&trip, report.condition.late_us) == trip.base_us);
    must(placement_pause_ms(report.move.reason, report.move.streak) <= PLACEMENT_STREAK_MS);
    choose_leader(&report.condition);
    return 0;
}
