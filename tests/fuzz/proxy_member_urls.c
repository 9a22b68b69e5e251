/* fuzz: proxy/v2 */
/* Any bytes as a list of members, and as a proxy's file: the peer URLs that are taken make a file
 * that is read back the same. */
#include "proxy/v2/member_urls.h"

#include "core/base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void round_trip(const struct url_set *peers)
{
    AUTO(buf_fini) struct buf text = {0};
    AUTO(url_set_fini) struct url_set again = {0};
    member_urls_write_file(peers, &text);
    must(member_urls_read_file(buf_slice(&text), &again, NULL) == RC_OK);
    must(url_set_equal(peers, &again));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(member_urls_fini) struct member_urls members = {0};
    AUTO(url_set_fini) struct url_set peers = {0};
    if (member_urls_read_members(slice_of(data, size), &members, NULL) == RC_OK)
        round_trip(&members.peers);
    if (member_urls_read_file(slice_of(data, size), &peers, NULL) == RC_OK)
        round_trip(&peers);
    return 0;
}
