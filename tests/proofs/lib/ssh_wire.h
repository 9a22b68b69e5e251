/* ssh_wire - SSH payloads, and stubs for the functions that read strings and name lists from them.
 *
 * parsers/ssh_names.c proves that the real functions do what the stubs assume. */
#ifndef PROOFS_LIB_SSH_WIRE_H
#define PROOFS_LIB_SSH_WIRE_H

#include "lib/rd.h"
#include "lib/text.h"
/* The models must come first. */
#include "ssh/proto/algorithms.h"
#include "ssh/proto/packet.h"
#include "ssh/proto/pattern.h"
#include "ssh/proto/wire.h"

/* parsers/ssh_packet.c proves that no payload is larger than this. */
static bool is_payload(struct slice s)
{
    return is_slice(s) && s.n <= SSH_PACKET_MAX;
}

static struct slice any_payload(void)
{
    return any_slice_of(any_up_to(SSH_PACKET_MAX));
}

/* Return room for a decrypted packet. CBMC is faster if the size is not a constant. */
static uint8_t *any_plain(void)
{
    return any_bytes(SSH_PACKET_MAX + any_up_to(0));
}

/* For INDUCTION. */
static void havoc_payload_rd(struct rd *r)
{
    CHECK(is_payload(r->in));
    *r = (struct rd){any_payload(), any_bool()};
}

struct slice stub_ssh_rd_string(struct rd *r)
{
    struct slice string = any_part_of(r->in);
    r->in = any_part_of(r->in);
    r->failed = r->failed || any_bool();
    return string;
}

/* Changing the whole object is faster than changing a part of it whose size is not constant. */
void stub_overwrite(void *p, size_t n)
{
    CHECK(can_write(p, n));
    if (n > 0)
        __CPROVER_havoc_object(p);
}

/* ---- ssh/proto/pattern.h ---- */

bool stub_ssh_names_next(struct slice *list, struct slice *name)
{
    if (list->n == 0)
        return false;
    havoc_slice(list);
    *name = any_slice();
    return true;
}

bool stub_ssh_pattern_matches(struct slice pattern, struct slice name, bool fold_case)
{
    CHECK(is_slice(pattern) && is_slice(name));
    return any_bool();
}

enum ssh_match stub_ssh_patterns_match(struct slice list, struct slice name, bool fold_case)
{
    CHECK(is_slice(list) && is_slice(name));
    return ANY(enum ssh_match);
}

/* ---- ssh/proto/algorithms.h ---- */

/* Each of these represents all names of one kind in moat's table of algorithms. */
static const char a_method[] = "k";
static const char a_key_algorithm[] = "s";
static const char a_cipher_with_mac[] = "c";
static const char an_aead_cipher[] = "a";
static const char a_mac[] = "m";

static const char *any_algorithm(enum ssh_purpose purpose)
{
    if (purpose == SSH_FOR_CIPHER)
        return any_bool() ? a_cipher_with_mac : an_aead_cipher;
    return purpose == SSH_FOR_KEX ? a_method : purpose == SSH_FOR_MAC ? a_mac : a_key_algorithm;
}

const char *stub_ssh_algorithm_find(enum ssh_purpose purpose, struct slice name)
{
    CHECK(purpose <= SSH_FOR_MAC && is_slice(name));
    return any_bool() ? any_algorithm(purpose) : NULL;
}

const char *stub_ssh_algorithms_agree(enum ssh_purpose purpose, struct slice client,
                                      struct slice server)
{
    CHECK(is_slice(server));
    return stub_ssh_algorithm_find(purpose, client);
}

bool stub_ssh_names_have(struct slice list, const char *name)
{
    CHECK(is_slice(list) && is_string(name));
    return any_bool();
}

bool stub_ssh_algorithm_fits(const char *algorithm, struct slice blob)
{
    return stub_ssh_names_have(blob, algorithm);
}

const char *stub_ssh_algorithm_plain(const char *algorithm)
{
    CHECK(algorithm == a_key_algorithm);
    return a_key_algorithm;
}

#endif
