/* source - turns the bytes of an access file into a YAML tree, and explains why that fails.
 *
 * libyaml reports what it expected, not what the author did. The causes that editors, word
 * processors and web pages produce are therefore looked for in the text itself. */
#include "access/file/inner.h"
#include "core/base/text.h"
#include "core/text/encoding.h"
#include "core/text/utf8.h"

/* ---- characters ---- */

/* These end a comment for YAML, although most editors show no new line. */
static bool is_hidden_line_break(struct slice c)
{
    return slice_is(c, "\xc2\x85") || slice_is(c, "\xe2\x80\xa8") || slice_is(c, "\xe2\x80\xa9");
}

static void check_character(struct reader *r, struct slice c, struct yml_position at,
                            bool in_comment)
{
    const char *hidden = c.n == 0 ? NULL : c.p[0] == 0 ? "a NUL byte" : text_hidden(c);
    if (c.n == 0)
        reader_fail(r, at, "the text is not valid UTF-8; save the file with the encoding UTF-8");
    else if (hidden && (!in_comment || c.n == 1 || is_hidden_line_break(c)))
        reader_fail(r, at,
                    "the line contains %s; remove it, or type a plain space instead (if it is part "
                    "of a name or key, write it as the escape %s)",
                    hidden, reader_quote(r, c));
}

static void check_characters(struct reader *r, struct slice text)
{
    struct yml_position at = {1, 1};
    bool in_comment = false;
    bool after_blank = true;
    for (size_t i = 0, len; i < text.n && !r->failed; i += len) {
        uint8_t c = text.p[i];
        len = c < 0x80 ? 1 : utf8_len(slice_skip(text, i));
        if ((c < ' ' && c != '\n' && c != '\t') || c >= 0x7f)
            check_character(r, slice_of(text.p + i, len), at, in_comment);
        in_comment = c != '\n' && (in_comment || (c == '#' && after_blank));
        after_blank = c == ' ' || c == '\t' || c == '\n';
        at = c == '\n' ? (struct yml_position){at.line + 1, 1}
                       : (struct yml_position){at.line, at.column + 1};
    }
}

/* ---- syntax errors ---- */

static struct slice line_of(struct slice text, unsigned number)
{
    struct slice line = {0};
    for (unsigned i = 0; i < number; i++)
        line = slice_take_until(&text, '\n');
    return line;
}

static bool is_indented_with_tab(struct slice line)
{
    while (line.n > 0 && (line.p[0] == ' ' || line.p[0] == '-'))
        line = slice_skip(line, 1);
    return line.n > 0 && line.p[0] == '\t';
}

bool reader_has_curly_quote(struct slice line)
{
    static const char *const quotes[] = {"\xe2\x80\x98", "\xe2\x80\x99", "\xe2\x80\x9c",
                                         "\xe2\x80\x9d", "\xe2\x80\x9e"};
    for (size_t i = 0; i < ARRAY_LEN(quotes); i++)
        if (text_contains(line, quotes[i]))
            return true;
    return false;
}

/* Return the cause and the fix, or NULL if only libyaml's message is known. */
static const char *cause_of(const struct yml_error *e, struct slice line)
{
    if (slice_has_prefix(line, SLICE_LIT("<<<<<<<")) || slice_has_prefix(line, SLICE_LIT("=====")))
        return "the file has a merge conflict; resolve it, and remove the markers";
    if (slice_has_prefix(line, SLICE_LIT("```")))
        return "the line is a Markdown code fence; remove it";
    if (is_indented_with_tab(line))
        return "the line is indented with a tab, which YAML does not allow; indent with spaces";
    if (strstr(e->context, "scanning an alias"))
        return "YAML reads a value that begins with * as an alias; put the pattern in quotes, as "
               "in "
               "'*'";
    if (strstr(e->problem, "undefined alias"))
        return "no earlier line defines this alias with &NAME; if the value is a pattern, put it "
               "in "
               "quotes";
    if (strstr(e->context, "duplicate anchor"))
        return "an earlier line defines an anchor with the same name; rename one of them";
    if (reader_has_curly_quote(line))
        return "the line has typographic quotation marks; replace them with straight ones (')";
    if (strstr(e->problem, "unexpected ':'"))
        return "a colon has no space after it; add the space, or put the value in 'quotes'";
    return NULL;
}

static bool is_item_without_space(struct slice line)
{
    line = text_trim_blanks(line);
    return line.n > 1 && line.p[0] == '-' && !strchr(" \t-", line.p[1]);
}

static void fail_syntax(struct reader *r, struct slice text, const struct yml_error *e)
{
    const char *cause = NULL;
    if (e->kind == YML_TOO_DEEP)
        reader_fail(r, e->at, "the YAML is nested too deeply; check for an unclosed bracket");
    else if (e->kind == YML_SECOND_DOCUMENT)
        reader_fail(r, e->at, "a second YAML document begins here; remove the ---");
    else if (e->kind == YML_ENCODING) {
        struct yml_position at = {1, 1};
        for (size_t i = 0; i < e->offset && i < text.n; i++)
            at.line += text.p[i] == '\n';
        reader_fail(r, at, "the line has a character that YAML does not allow; remove it");
    } else if ((cause = cause_of(e, line_of(text, e->at.line))))
        reader_fail(r, e->at, "%s", cause);
    else if (*e->context && is_item_without_space(line_of(text, e->context_line)))
        reader_fail(r, (struct yml_position){e->context_line, 1},
                    "the dash of the list item has no space after it; add the space");
    else if (*e->context && e->context_line != e->at.line)
        reader_fail(r, e->at,
                    "invalid YAML: %s %s that begins in line %u; check the indentation, brackets "
                    "and quotes from there",
                    e->problem, e->context, e->context_line);
    else
        reader_fail(r, e->at, "invalid YAML: %s; check the indentation, and put values in 'quotes'",
                    e->problem);
}

/* ---- the tree ---- */

static const struct yml_node *parse(struct reader *r, struct slice text)
{
    AUTO(yml_fini) struct yml_reader yaml;
    const struct yml_node *root = NULL;
    yml_init(&yaml, text);
    yaml.any_aliases = true; /* see ACCESS_FILE_NODES_MAX */
    if (!yml_check(text, ACCESS_FILE_DEPTH_MAX, &yaml.error) || !yml_read(&yaml, &root))
        fail_syntax(r, text, &yaml.error);
    else if (!root || reader_is_null(root))
        reader_fail(r, (struct yml_position){1, 1},
                    "the file is empty; it needs at least `users:` (to write one from a cluster, "
                    "run: moat access export)");
    r->file.nodes = yaml.arena;
    yaml.arena = (struct arena){0};
    return r->failed ? NULL : root;
}

const struct yml_node *reader_load(struct reader *r, struct slice text)
{
    AUTO(buf_fini) struct buf utf8 = {0};
    encoding_normalize(text, &utf8);
    check_characters(r, buf_slice(&utf8));
    return r->failed ? NULL : parse(r, buf_slice(&utf8));
}
