/* The page stays small and inert whatever the view has, and never passes old data off as current.
 */
#include "doctor/status/page.h"

#include "full_view.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct view view;
static struct buf page;

static bool has(const char *text)
{
    return memmem(page.p, page.n, text, strlen(text)) != NULL;
}

static void render(enum page_mode mode, int64_t age_s)
{
    buf_clear(&page);
    page_render(&view, mode, FULL_VIEW_TIME + age_s, &page);
}

static int release(void **state)
{
    (void)state;
    buf_fini(&page);
    return 0;
}

static void the_largest_page_is_within_the_limit(void **state)
{
    static uint8_t text[100000];
    (void)state;
    for (const char *c = "a<\"\xff\n"; *c; c++) {
        memset(text, *c, sizeof(text));
        full_view(slice_of(text, sizeof(text)), 0, &view);
        for (; view.members_n > 0; view.members_n--) { /* only smaller clusters are drawn */
            render(PAGE_LIVE, 0);
            assert_in_range(page.n, 10000, PAGE_BYTES_MAX);
        }
    }
}

static void no_text_becomes_markup(void **state)
{
    (void)state;
    full_view(SLICE_LIT("\"><script>"), 1, &view);
    render(PAGE_LIVE, 0);
    assert_true(has("&quot;&gt;&lt;script&gt;"));
    assert_false(has("<script"));
    view.members_n = 3;
    render(PAGE_LIVE, 0);
    assert_true(has("<svg class=map") && !has("<script"));
}

static size_t count(const char *text)
{
    size_t n = 0;
    for (size_t i = 0; i < page.n; i++)
        n += slice_has_prefix(slice_skip(buf_slice(&page), i), slice_str(text));
    return n;
}

static void the_links_show_who_can_dial_whom(void **state)
{
    (void)state;
    view = (struct view){
        .sampled_s = FULL_VIEW_TIME,
        .voters = 3,
        .members = {{1, SLICE_LIT("a"), .role = VIEW_LEADER},
                    {2, SLICE_LIT("b"), .role = VIEW_FOLLOWER, .outbound = true},
                    {3, SLICE_LIT("c"), .role = VIEW_FOLLOWER, .outbound = true}},
        .members_n = 3,
        .network = {
            .links = {{1, 2, SEEN_LINK_UP}, {1, 3, SEEN_LINK_UP}, {2, 3, .between_sites = true}},
            .links_n = 3}};
    render(PAGE_LIVE, 0);
    assert_int_equal(count("<polygon class=good"), 2);
    assert_true(has("<bdi>b</bdi></td><td><bdi>b</bdi></td>") && has("Separate sites"));
    assert_false(has("Down") || has("LAN"));
    view.network.links[2] = (struct view_link){2, 3, SEEN_LINK_DOWN};
    render(PAGE_LIVE, 0);
    assert_int_equal(count("<polygon class=bad"), 2);
    assert_true(has("LAN Down") && has("Both, on their LAN"));
    view.members[1].outbound = view.members[2].outbound = false;
    render(PAGE_LIVE, 0);
    assert_false(has("<polygon") || has("dial") || has("LAN"));
}

static void a_fix_is_shown_completely_or_not_at_all(void **state)
{
    static uint8_t fix[1201];
    (void)state;
    memset(fix, 'x', sizeof(fix));
    full_view(SLICE_LIT("first\nsecond"), 1, &view);
    view.findings[0].fix = slice_of(fix, sizeof(fix));
    render(PAGE_LIVE, 0);
    assert_true(has("<pre>first\nsecond</pre>") && has("to see the fix"));
    assert_false(has("xxx"));
}

static void the_fix_of_a_warning_is_one_click_away(void **state)
{
    (void)state;
    full_view(SLICE_LIT("a"), 1, &view);
    view.findings[0] = (struct view_finding){.warning = true, .fix = SLICE_LIT("the command")};
    view.findings[1] = view.findings[0];
    view.warnings = 2;
    render(PAGE_LIVE, 0);
    assert_true(has("Show fixes") && has("2 places:") && !has("the command"));
    render(PAGE_PAUSED, 0);
    assert_true(has("<pre>the command</pre>"));
}

static void old_data_and_a_paused_page_give_no_verdict(void **state)
{
    (void)state;
    full_view(SLICE_LIT("a"), 1, &view);
    render(PAGE_LIVE, PAGE_OLD_S);
    assert_true(has("<title>Healthy. Can lose 1 member.") && has("=refresh"));
    render(PAGE_LIVE, PAGE_OLD_S + 1);
    assert_true(has("<title>Out of date.") && has("=refresh") && !has("Healthy"));
    render(PAGE_PAUSED, 0);
    assert_true(has("<title>Paused.") && !has("=refresh") && !has("Healthy"));
    render(PAGE_FILE, 0);
    assert_true(has("Healthy") && has("As of 2027-01-1") && !has("=refresh") && !has("<a "));
}

static void no_problems_are_claimed_only_after_the_examination(void **state)
{
    (void)state;
    full_view(SLICE_LIT("a"), 1, &view);
    view.errors = view.findings_n = 0;
    render(PAGE_LIVE, 0);
    assert_false(has("No problems found."));
    view.examined = true;
    render(PAGE_LIVE, 0);
    assert_true(has("No problems found."));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_largest_page_is_within_the_limit),
        cmocka_unit_test(no_text_becomes_markup),
        cmocka_unit_test(the_links_show_who_can_dial_whom),
        cmocka_unit_test(a_fix_is_shown_completely_or_not_at_all),
        cmocka_unit_test(the_fix_of_a_warning_is_one_click_away),
        cmocka_unit_test(old_data_and_a_paused_page_give_no_verdict),
        cmocka_unit_test(no_problems_are_claimed_only_after_the_examination),
    };
    return cmocka_run_group_tests(tests, NULL, release);
}
