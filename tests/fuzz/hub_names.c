/* fuzz: ssh/hub */
/* Any bytes as a hub's file of names. Written and read again, a name keeps its owner. */
#include "core/base/must.h"
#include "ssh/hub/names.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void compare(void *arg, const struct name *again, bool taken)
{
    const struct name *name = arg;
    must(strcmp(name->account, again->account) == 0);
    must(!taken || strcmp(name->owner, again->owner) == 0);
}

static void visit(void *arg, const struct name *name, bool taken)
{
    AUTO(buf_fini) struct buf line = {0};
    struct name first = *name;
    (void)arg;
    names_format(name, taken, &line);
    (void)names_parse_line(buf_slice(&line), compare, &first);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct err err = {0};
    must((names_parse(slice_of(data, size), visit, NULL, &err) == RC_OK) == !err.text[0]);
    return 0;
}
