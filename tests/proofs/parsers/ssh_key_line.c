/* An SSH public key in the form "TYPE BASE64", for all inputs. */
#include "lib/rd.h"
#include "lib/text.h"

STUBS(slice_skip);

#define LOOP_take_word_1     INDUCTION(true, havoc_slice(line))
#define LOOP_take_word_2     INDUCTION(word.n <= line->n, HAVOC(word.n))
#define LOOP_ssh_line_read_1 INDUCTION(true, havoc_slice(&text), havoc_buf(blob))

#include "ssh/proto/key.c"

struct slice stub_take_word(struct slice *line)
{
    havoc_slice(line);
    return any_slice();
}

void prove_word(void)
{
    PLANTED("ssh/proto/key.c", "word.n < line->n && ", "");
    struct slice line = any_slice();
    struct slice word = take_word(&line);
    CHECK(is_slice(word) && is_slice(line));
    REACH(word.n > 0 && line.n > 0);
}

void prove_read(void)
{
    STUBS(take_word);
    PLANTED("ssh/proto/key.c", "buf_slice(blob), before)", "buf_slice(blob), before + 4)");
    struct buf blob = any_buf();
    enum rc rc = ssh_line_read(any_slice(), &blob, NULL);
    CHECK(is_buf(&blob));
    REACH(rc == RC_OK);
}

void prove_write(void)
{
    PLANTED("ssh/proto/key.c", "slice(out, ssh_rd_string(&r))", "slice(out, slice_of(blob.p, 4))");
    struct buf line = {0};
    ssh_line_write(any_slice(), "", &line);
    CHECK(is_buf(&line));
    REACH(line.n > 0);
}
