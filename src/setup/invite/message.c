#include "setup/invite/message.h"

#include "core/base/mem.h"

static const char *const kind_names[MESSAGE_KINDS] = {"request", "answer", "receipt"};

char *message_key(const char *invitation_id, enum message_kind kind)
{
    return mem_printf(MESSAGE_PREFIX "%s/%s", invitation_id, kind_names[kind]);
}
