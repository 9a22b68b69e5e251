#include "ssh/client/retry.h"

#include "core/base/cc.h"
#include "core/base/compare.h"
#include "core/env/env.h"

#include <string.h>

#define QUICK_MS_MIN 50u
#define SECOND_MS    1000u /* the pause after the first failure */
#define THIRD_MS     2500u /* the pause after the second login to a host whose server is starting */
/* A host without bans is retried after this long for each refusal, up to three times as long. */
#define REFUSAL_STEP_MS 10000u
#define REFUSAL_STEPS   3u
/* After this many wakes without a success, one is accepted per WAKE_MS. Otherwise a member that
 * restarts in a loop would keep its own firewall closed. */
#define WAKES_FREE 2u
#define WAKE_MS    120000u

static const struct share {
    uint32_t pause_ms;
    uint32_t refusal_pause_ms;
    uint32_t refusals_max; /* like SSH_RETRY_REFUSALS_MAX */
} shares[] = {
    [SSH_SHARE_CLIENT] = {SSH_RETRY_CLIENT_MS, SSH_RETRY_REFUSAL_WINDOW_MS, 2},
    [SSH_SHARE_MEMBER] = {SSH_RETRY_MEMBER_MS, SSH_RETRY_REFUSAL_WINDOW_MS, SSH_RETRY_REFUSALS_MAX},
    [SSH_SHARE_BESIDE_MEMBER] = {SSH_RETRY_BESIDE_MEMBER_MS, SSH_RETRY_BESIDE_REFUSAL_MS, 2},
};

/* An event that has never happened delays nothing. */
static uint64_t after(uint64_t event_ns, uint64_t ms)
{
    return event_ns ? event_ns + ms * NS_PER_MS : 0;
}

static void push(uint64_t *times, size_t n, uint64_t now_ns)
{
    memmove(times + 1, times, (n - 1) * sizeof(*times));
    times[0] = now_ns;
}

/* ---- The decision ---- */

static uint64_t burst_due_ns(const struct ssh_retry *r)
{
    return r->host == SSH_HOST_DEFENDED
               ? after(r->attempts_ns[SSH_RETRY_BURST - 1], SSH_RETRY_WINDOW_MS)
               : 0;
}

static uint64_t refusal_due_ns(const struct ssh_retry *r, const struct share *share)
{
    if (r->host != SSH_HOST_DEFENDED)
        return r->woken ? 0
                        : after(r->ended_ns, min_u64(r->refusals, REFUSAL_STEPS) * REFUSAL_STEP_MS);
    const uint64_t regular_ns = after(r->ended_ns, share->refusal_pause_ms);
    const uint64_t room_ns =
        after(r->refusals_ns[share->refusals_max - 1], 2ull * SSH_RETRY_REFUSAL_WINDOW_MS);
    if (!r->woken)
        return regular_ns;
    return min_u64(regular_ns, max_u64(burst_due_ns(r), room_ns));
}

static bool is_quick(const struct ssh_retry *r)
{
    bool is_recent = r->ended_ns - r->failing_ns < (uint64_t)SSH_RETRY_QUICK_S * NS_PER_S;
    return r->host == SSH_HOST_EXEMPT ||
           (is_recent && (r->host == SSH_HOST_HUB || r->result == SSH_ATTEMPT_UNANSWERED));
}

/* The pause doubles with each failure. It is between half and all of that value, so that clients
 * that lose a host together do not return together. */
static uint64_t quick_pause_ms(const struct ssh_retry *r)
{
    uint64_t ms =
        min_u64((uint64_t)QUICK_MS_MIN << min_u64(r->failures - 1, 8), SSH_RETRY_QUICK_MS_MAX);
    return ms / 2 + ms * r->jitter / 2000;
}

/* A host that returns cannot connect to an outbound member to end its pause. The first attempts are
 * therefore spread over the time that a server needs to start after its sshd. */
static uint64_t outbound_due_ns(const struct ssh_retry *r)
{
    const uint32_t burst = (uint32_t)max_u64(SSH_RETRY_BURST / r->sharers, 1);
    if (r->answered_failures < min_u64(burst, SSH_RETRY_BURST - 1))
        return max_u64(after(r->begun_ns, SSH_RETRY_OUTBOUND_MS), burst_due_ns(r));
    const uint64_t ms = (uint64_t)SSH_RETRY_MEMBER_MS * r->sharers;
    return max_u64(after(r->begun_ns, ms + ms * r->jitter / 10000),
                   after(r->attempts_ns[burst - 1], SSH_RETRY_WINDOW_MS));
}

uint64_t ssh_retry_due_ns(const struct ssh_retry *r, enum ssh_retry_share share)
{
    if (r->failures == 0)
        return burst_due_ns(r);
    if (r->result == SSH_ATTEMPT_REFUSED)
        return refusal_due_ns(r, &shares[share]);
    if (is_quick(r))
        return r->woken ? 0 : after(r->ended_ns, quick_pause_ms(r));
    if (r->sharers > 0 && r->result != SSH_ATTEMPT_UNANSWERED)
        return outbound_due_ns(r);
    /* A block ends only when the machine's programs together are slow enough. */
    bool is_long = r->ended_ns - r->failing_ns >= (uint64_t)SSH_RETRY_LONG_S * NS_PER_S;
    uint64_t ms = (uint64_t)shares[share].pause_ms << (is_long && share != SSH_SHARE_MEMBER);
    uint64_t regular_ns = after(r->begun_ns, ms + ms * r->jitter / 10000);
    if (r->woken)
        return min_u64(regular_ns, burst_due_ns(r));
    /* A new member knows no peers before the leader has reached it, so it cannot end the pause. */
    bool is_starting = r->failures == 2 && r->result == SSH_ATTEMPT_EARLY;
    /* After a power cut, the server beside the program needs the limit for its own attempts. */
    bool gives_way = share == SSH_SHARE_BESIDE_MEMBER && r->result == SSH_ATTEMPT_FAILED;
    if (is_starting || (r->failures == 1 && r->result != SSH_ATTEMPT_CLOSED && !gives_way))
        return min_u64(regular_ns, max_u64(after(r->ended_ns, is_starting ? THIRD_MS : SECOND_MS),
                                           burst_due_ns(r)));
    return regular_ns;
}

/* ---- The history ---- */

void ssh_retry_begin(struct ssh_retry *r, uint64_t now_ns)
{
    push(r->attempts_ns, ARRAY_LEN(r->attempts_ns), now_ns);
    r->begun_ns = now_ns;
    r->woken = false;
}

void ssh_retry_end(struct ssh_retry *r, enum ssh_retry_result result, uint64_t now_ns,
                   uint64_t random)
{
    if (result == SSH_ATTEMPT_CLOSED &&
        (r->result == SSH_ATTEMPT_CLOSED || r->result == SSH_ATTEMPT_REFUSED))
        result = SSH_ATTEMPT_REFUSED;
    if (result == SSH_ATTEMPT_UNANSWERED) {
        memmove(r->attempts_ns, r->attempts_ns + 1, SSH_RETRY_BURST * sizeof(*r->attempts_ns));
        r->attempts_ns[SSH_RETRY_BURST] = 0;
    }
    if (result == SSH_ATTEMPT_REFUSED)
        push(r->refusals_ns, ARRAY_LEN(r->refusals_ns), now_ns);
    if (result == SSH_ATTEMPT_WORKED)
        r->wakes = 0;
    /* A wake during the attempt still applies if the attempt came just too early. */
    r->woken &= result == SSH_ATTEMPT_UNANSWERED || result == SSH_ATTEMPT_FAILED ||
                result == SSH_ATTEMPT_EARLY;
    if (r->failures == 0)
        r->failing_ns = now_ns;
    r->failures = result == SSH_ATTEMPT_WORKED ? 0 : r->failures + (r->failures < UINT32_MAX);
    r->answered_failures = result == SSH_ATTEMPT_WORKED
                               ? 0
                               : r->answered_failures + (result != SSH_ATTEMPT_UNANSWERED &&
                                                         r->answered_failures < UINT32_MAX);
    r->refusals = result == SSH_ATTEMPT_REFUSED ? r->refusals + 1 : 0;
    r->result = result;
    r->ended_ns = now_ns;
    r->jitter = (uint32_t)(random % 1000);
}

void ssh_retry_wake(struct ssh_retry *r, enum ssh_retry_sign sign, uint64_t now_ns)
{
    if (r->result == SSH_ATTEMPT_REFUSED) { /* the limit on refused logins bounds these wakes */
        r->woken |= sign == SSH_SIGN_CHANGED;
        return;
    }
    bool is_limited = r->host == SSH_HOST_DEFENDED && r->wakes >= WAKES_FREE;
    if (r->woken || (is_limited && now_ns < after(r->woken_ns, WAKE_MS)))
        return;
    r->woken = true;
    r->woken_ns = now_ns;
    r->wakes += r->wakes < WAKES_FREE;
}
