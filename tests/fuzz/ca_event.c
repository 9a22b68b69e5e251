/* fuzz: pki/ca */
/* Any bytes as a line of a CA's record: what is an event is the same when it is written again. */
#include "core/base/must.h"
#include "pki/ca/event.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena = {0};
    struct buf once = {0};
    struct buf twice = {0};
    struct event e;
    if (event_read(slice_of(data, size), &arena, &e, NULL) == RC_OK) {
        event_write(&e, &once);
        enum rc rc = event_read(buf_slice(&once), &arena, &e, NULL);
        must(rc == RC_OK);
        event_write(&e, &twice);
        must(slice_eq(buf_slice(&once), buf_slice(&twice)));
    }
    buf_fini(&once);
    buf_fini(&twice);
    arena_fini(&arena);
    return 0;
}
