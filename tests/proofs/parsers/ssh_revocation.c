/* The search for an offered certificate's serial number in a key revocation list, for all serial
 * numbers and all lists. The peer chooses the number, which is an index into the list's bitmaps. */
#include "lib/ssh_wire.h"

STUBS(ssh_rd_string);

#define LOOP_has_serial_1 INDUCTION(true, havoc_rd(r), HAVOC(found))

#include "ssh/proto/krl.c"

void prove_serial(void)
{
    PLANTED("ssh/proto/krl.c", "/ 8 >= bits.n", "/ 8 > bits.n");
    struct rd r = any_rd();
    unsigned type = ANY(unsigned);
    bool found = has_serial(&r, type, ANY(uint64_t));
    REACH(found && type == SECTION_SERIAL_BITMAP);
}
