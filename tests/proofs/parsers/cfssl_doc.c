/* The parser of cfssl's JSON documents, for all inputs. */
#include "lib/arena.h"
#include "lib/json_lex.h"
/* The models must come first. */
#include "pki/cfssl/doc.h"

STUBS(slice_skip, json_peek, json_take, json_take_word, json_more, json_name, json_text,
      json_number, json_fail, json_fail_unexpected, json_position);

static void havoc_contents(struct buf *b)
{
    if (b->p)
        __CPROVER_havoc_object(b->p);
}

/* For INDUCTION: the next child is linked to its parent, or to the previous child. */
static void havoc_link(struct node *parent, struct node ***end)
{
    CHECK(can_write(*end, sizeof(**end)));
    struct node *previous = mem_alloc(sizeof(struct node));
    HAVOC(*previous);
    HAVOC(parent->first);
    *end = any_bool() ? &parent->first : &previous->next;
}

#define LOOP_blank_out_1                                                                           \
    INDUCTION(comma <= b->n, HAVOC(i), HAVOC(comma), unclosed = any_bool(), havoc_contents(b))
#define LOOP_blank_out_2                                                                           \
    INDUCTION(i <= b->n && n <= b->n - i, HAVOC(i), HAVOC(n), havoc_contents(b))
#define LOOP_blank_out_3 INDUCTION(true, HAVOC(i))
#define LOOP_read_node_1                                                                           \
    INDUCTION(has_advanced(&start, &r->lex) && (depth < DOC_DEPTH_MAX || r->lex.failed != RC_OK),  \
              havoc_cursor(&r->lex), havoc_buf(&r->scratch), havoc_link(n, &end),                  \
              first = any_bool())

/* STUBS would also replace the proof's own call of the recursive read_node. These macros keep the
 * first use of its name, which is the definition, and replace the two calls in the source. */
#define PASTE(a, b)      a##b
#define NTH_READ_NODE(n) PASTE(read_node_, n)
#define read_node        NTH_READ_NODE(__COUNTER__)
#define read_node_0      read_node
#define read_node_1      stub_read_node
#define read_node_2      stub_read_node
struct reader;
struct node *stub_read_node(struct reader *r, unsigned depth);

#include "pki/cfssl/doc.c"
#undef read_node

/* ---- Comments ---- */

size_t stub_comment_len(struct slice s, bool *unclosed)
{
    CHECK(is_slice(s) && s.n > 0);
    *unclosed = any_bool();
    return any_up_to(s.n);
}

void prove_comment(void)
{
    PLANTED("pki/cfssl/doc.c", "s.p + 2, s.n - 2", "s.p + 2, s.n - 1");
    struct slice s = any_slice();
    bool unclosed = any_bool();
    ASSUME(s.n > 0); /* stub_comment_len checks this */
    size_t n = comment_len(s, &unclosed);
    CHECK(n <= s.n);
    REACH(n > 0);
}

void prove_blank_out(void)
{
    STUBS(comment_len);
    PLANTED("pki/cfssl/doc.c", "i < b->n && b->p[i] != '\"'", "b->p[i] != '\"'");
    struct buf b = any_buf();
    blank_out(&b);
    CHECK(is_buf(&b));
    REACH(b.n > 0);
}

/* ---- The tree ---- */

static unsigned next_depth; /* the depth that the next call of read_node must have */

/* Each nested call is one level deeper, so DOC_DEPTH_MAX limits the recursion. */
struct node *stub_read_node(struct reader *r, unsigned depth)
{
    CHECK(depth == next_depth && depth <= DOC_DEPTH_MAX && can_write(r->t, sizeof(*r->t)));
    stub_json_skip(&r->lex, &r->scratch);
    return mem_alloc(sizeof(struct node));
}

void prove_node(void)
{
    PLANTED("pki/cfssl/doc.c", "depth == DOC_DEPTH_MAX", "depth > DOC_DEPTH_MAX");
    struct doc t;
    struct reader r = {&t, any_lex(), any_buf()};
    unsigned depth = any_up_to(DOC_DEPTH_MAX);
    next_depth = depth + 1;
    struct node *n = read_node(&r, depth);
    CHECK(has_advanced(&start, &r.lex) && is_buf(&r.scratch));
    CHECK(can_write(n, sizeof(*n)) && n->kind <= NODE_OBJECT);
    CHECK((n->kind != NODE_STRING && n->kind != NODE_NUMBER) || is_string(n->text));
    REACH(n->kind == NODE_OBJECT && r.lex.failed == RC_OK);
}

/* ---- The document, and its error message ---- */

/* The real function only formats and stores the message. */
enum rc cfssl_fail(struct cfssl *c, enum cfssl_code code, const char *fmt, ...)
{
    CHECK_FORMAT(fmt);
    return RC_INVALID;
}

/* lib/libc.h has no model of strstr. This one may find the part anywhere in the string. */
char *strstr(const char *s, const char *part)
{
    return memmem(s, strlen(s), part, strlen(part));
}

/* prove_blank_out shows that only the contents change. */
void stub_blank_out(struct buf *b)
{
    CHECK(is_buf(b));
    havoc_contents(b);
}

enum rc stub_bad_text(struct cfssl *c, enum cfssl_code code, const char *before,
                      const struct doc *t, const struct json_lex *l)
{
    CHECK(is_lex(l) && is_string(before) && is_string(t->path));
    return RC_INVALID;
}

void prove_bad_text(void)
{
    PLANTED("pki/cfssl/doc.c", "!empty && l->all", "l->all");
    struct cfssl c;
    struct doc t = {.path = any_string(OBJECT_MAX), .bytes = any_buf()};
    struct json_lex l = any_lex();
    ASSUME(l.why[JSON_WHY_MAX - 1] == '\0'); /* this starts as 0, and only snprintf writes here */
    enum rc rc = bad_text(&c, ANY(enum cfssl_code), any_string(OBJECT_MAX), &t, &l);
    REACH(rc == RC_INVALID && l.failed_at < l.all.n);
}

void prove_parse(void)
{
    STUBS(blank_out, bad_text);
    PLANTED("pki/cfssl/doc.c", "secret_buf_fini(&r.scratch)", "secret_buf_fini(&t->bytes)");
    struct cfssl c;
    struct doc t = {.path = any_string(OBJECT_MAX), .bytes = any_buf()};
    enum rc rc = doc_parse(&c, ANY(enum cfssl_code), any_string(OBJECT_MAX), &t);
    CHECK(is_buf(&t.bytes) && can_write(t.root, sizeof(*t.root)));
    REACH(rc == RC_OK);
}
