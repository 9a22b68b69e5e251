/* fuzz: access/file */
/* Any bytes as an access file. Its users and patterns must survive writing and reading again, and
 * all messages must be safe to print. */
#include "access/file/file.h"
#include "access/file/write.h"
#include "access/rights/key_text.h"
#include "access/rights/proof.h"
#include "core/base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_printable(const char *text)
{
    must(key_text_printable_len(slice_str(text)) == strlen(text));
}

static void check_round_trip(const struct access_user *u)
{
    AUTO(buf_fini) struct buf text = {0};
    AUTO(access_file_fini) struct access_file again = {0};
    buf_append_str(&text, "users:\n");
    access_write_user_key(&text, u->name);
    buf_append_str(&text, " {read: [");
    for (size_t i = 0; i < u->read.n; i++) {
        access_write_pattern(&text, u->read.v[i]);
        buf_append_u8(&text, ',');
    }
    buf_append_str(&text, "]}\n");
    enum rc rc = access_file_parse("again", buf_slice(&text), &again, NULL);
    must(rc == RC_OK && slice_eq(again.model.users[0].name, u->name));
    must(key_set_equal(again.model.users[0].read, u->read));
    check_printable(
        key_text_set_str(&again.arena, key_set_subtract(&again.arena, u->read, u->write)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    AUTO(access_file_fini) struct access_file f = {0};
    struct err err = {0};
    enum rc rc = access_file_parse("access.yaml", slice_of(data, size), &f, &err);
    must((rc == RC_OK) == !err.text[0]);
    for (size_t i = 0; i < f.model.users_n; i++)
        if (f.model.users[i].read.n > 0)
            check_round_trip(&f.model.users[i]);
    struct access_proof proof;
    if (access_prove(&(struct access_claims){&f.model, f.tests, f.tests_n}, &f.arena, &proof,
                     NULL) != RC_OK)
        must(access_question_is_ssh(&proof.undecided->question));
    for (size_t i = 0; i < proof.failures_n; i++)
        check_printable(proof.failures[i].text);
    return 0;
}
