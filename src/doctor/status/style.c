#include "doctor/status/style.h"

#include "access/graph/picture.h"
#include "core/base/base64.h"
#include "core/crypto/digest.h"

/* Text colors have a contrast of at least 4.5:1 on their backgrounds (WCAG 2.2, 1.4.3). An element
 * of the class good, warn or bad sets --tone and --tint for itself and its children. */
static const char colors[] =
    ":root{color-scheme:light dark;--page:#f5f6f7;--card:#fff;--line:#dfe2e6;--soft:#eceef1;"
    "--text:#1a1f26;--dim:#59626e;--data:#3d6a9e;--good:#1a7446;--good-tint:#e6f3eb;"
    "--warn:#855400;--warn-tint:#fcf1d8;--bad:#b3261e;--bad-tint:#fcebe9;"
    "--tone:var(--dim);--tint:var(--soft)}\n"
    "@media (prefers-color-scheme:dark){:root{--page:#111418;--card:#191d23;--line:#2b313a;"
    "--soft:#232830;--text:#e3e6ea;--dim:#9aa3af;--data:#7fa9dc;--good:#62c48f;"
    "--good-tint:#16271f;--warn:#e8b555;--warn-tint:#2e2513;--bad:#ff8f85;--bad-tint:#341b1b}}\n"
    ".good{--tone:var(--good);--tint:var(--good-tint)}\n"
    ".warn{--tone:var(--warn);--tint:var(--warn-tint)}\n"
    ".bad{--tone:var(--bad);--tint:var(--bad-tint)}\n";

static const char base[] =
    "*{box-sizing:border-box;margin:0;padding:0;min-width:0}\n"
    "html{background:var(--page);-webkit-text-size-adjust:100%}\n"
    "body{max-width:80rem;margin:auto;padding:1rem 1.5rem 2rem;color:var(--text);"
    "font:.9375rem/1.45 system-ui,sans-serif;font-variant-numeric:tabular-nums;"
    "overflow-wrap:anywhere}\n"
    "code,pre{font:.8125rem/1.5 ui-monospace,Menlo,Consolas,monospace;unicode-bidi:isolate;"
    "white-space:pre-wrap}\n"
    "a{color:inherit;text-underline-offset:.2em;padding:.75rem 0 .75rem .75rem}\n"
    "b,strong,h1,h2{font-weight:600}\n"
    "small,.dim,.use,header,thead{color:var(--dim)}\n"
    "small,.use,header,thead{font-size:.8125rem}\n"
    ".use{display:inline-block;margin-left:.25rem}\n"
    "header{display:flex;flex-wrap:wrap;justify-content:space-between;gap:.25rem 1rem}\n"
    "header b{color:var(--text);margin-right:.5rem}\n"
    "main,.details,.stack,.charts{display:grid;gap:1rem}\n"
    ".details{grid-template-columns:repeat(3,1fr)}\n"
    ".stack{grid-template-rows:1fr auto}\n"
    "section,figure{background:var(--card);border:1px solid var(--line);border-radius:.625rem;"
    "padding:.875rem 1.125rem;overflow:hidden}\n"
    ".title{display:flex;flex-wrap:wrap;justify-content:space-between;align-items:baseline;"
    "gap:0 1rem;margin-bottom:.5rem}\n"
    "h2{font-size:.9375rem}\n"
    ".icon{width:1em;height:1em;flex:none;vertical-align:-.14em;margin-right:.45em}\n"
    ".icon .shape{fill:var(--tone)}\n"
    ".icon .mark{fill:none;stroke:var(--card);stroke-width:2.2;stroke-linecap:round;"
    "stroke-linejoin:round}\n"
    ".tone{color:var(--tone);font-weight:600}\n";

static const char verdict[] =
    "#verdict{position:relative;display:flex;margin-top:.75rem;padding:1.375rem 1.125rem;"
    "font-size:clamp(1.625rem,4.2vw,3rem);border-color:var(--tone);background:var(--tint)}\n"
    "#verdict.good{border-color:transparent;background:none}\n"
    "#verdict .icon{margin:.08em .4em 0 0}\n"
    "h1{font-size:1em;line-height:1.15;letter-spacing:-.02em;font-weight:400}\n"
    "#verdict p{margin-top:.375rem;font-size:1rem;color:var(--dim)}\n"
    "#verdict:not(.good) p{color:var(--text)}\n"
    ".live #verdict::after{content:'Out of date. Updates have stopped.';"
    "position:absolute;inset:0;display:flex;align-items:center;padding:0 1.125rem;"
    "line-height:1.15;font-weight:600;background:var(--soft);visibility:hidden}\n"
    "@keyframes show{to{visibility:visible}}\n"
    "@keyframes hide{to{visibility:hidden}}\n"
    "@keyframes fade{to{opacity:.45;filter:grayscale(1)}}\n"
    ".findings li{display:grid;grid-template-columns:auto 1fr;padding:.5rem 0;"
    "border-top:1px solid var(--line)}\n"
    ".findings li:last-child{padding-bottom:0}\n"
    ".findings .icon{margin-top:.22em}\n"
    "pre{margin-top:.375rem;padding:.375rem .625rem;border-radius:.375rem;"
    "background:var(--soft)}\n";

static const char tables[] =
    "table{width:100%;border-collapse:collapse}\n"
    "th,td{padding:.4375rem 0 .4375rem 1rem;text-align:left;font-weight:400;"
    "vertical-align:baseline}\n"
    "tr>:first-child{padding-left:0}\n"
    "tbody tr{border-top:1px solid var(--line)}\n"
    "thead th{padding-top:0;padding-bottom:.25rem;white-space:nowrap}\n"
    ".n{text-align:right;white-space:nowrap}\n"
    ".list .n{width:1%}\n"
    ".list small{display:block}\n"
    "#users{overflow-x:auto}\n"
    "#users .n{width:auto}\n"
    "#users td:first-child{min-width:7rem}\n"
    ".prefix code{display:-webkit-box;-webkit-box-orient:vertical;-webkit-line-clamp:2;"
    "overflow:hidden;padding-bottom:.125rem}\n"
    "#members table{table-layout:fixed;width:calc(100% + 2.25rem);margin:0 -1.125rem -.875rem}\n"
    "#members tr>:first-child{padding-left:1.125rem;width:31%}\n"
    "#members tr>:nth-child(2){width:15%}\n"
    "#members tr>:last-child{padding-right:1.125rem}\n"
    "#members tbody tr>*{padding-top:.5625rem;padding-bottom:.5625rem}\n"
    "#members tbody th b,.cause{margin-right:.5rem}\n"
    "#members small{display:inline-block}\n"
    "#members tr.bad,#members tr.warn{background:var(--tint)}\n"
    ".bar{display:block;width:100%;height:.375rem;border-radius:.1875rem;background:var(--soft);"
    "fill:var(--data)}\n"
    ".list .bar{height:.1875rem;margin-top:.125rem;background:none}\n"
    ".quota{height:.625rem;margin:.375rem 0 .875rem;border-radius:.3125rem}\n"
    ".quota.warn,.quota.bad{fill:var(--tone)}\n"
    ".quota .file{opacity:.35}\n";

static const char charts[] =
    ".charts{grid-template-columns:repeat(4,1fr)}\n"
    "figcaption{font-size:.8125rem;color:var(--dim)}\n"
    "figcaption b{display:block;font-size:1.5rem;line-height:1.3;color:var(--text)}\n"
    "figcaption small{font-weight:400}\n"
    ".plot{display:block;width:100%;height:3.5rem;margin-bottom:.25rem;overflow:visible}\n"
    ".note{height:3.75rem;margin-top:-3.75rem;line-height:3.5rem;font-size:.75rem;"
    "color:var(--dim)}\n"
    ".plot path{vector-effect:non-scaling-stroke;fill:none;stroke-linejoin:round;"
    "stroke-linecap:round}\n"
    ".plot .grid{stroke:var(--line)}\n"
    ".plot .area{fill:var(--data);opacity:.13}\n"
    ".plot .line,.plot .now{stroke:var(--data);stroke-width:1.5}\n"
    ".plot .now{stroke-width:5}\n"
    ".axis{display:flex;justify-content:space-between;font-size:.75rem;color:var(--dim)}\n"
    ".axis:first-of-type{justify-content:end;margin-top:-.25rem}\n";

static const char links[] =
    ".network{display:flex;flex-wrap:wrap;align-items:center;justify-content:center;gap:1rem "
    "3rem}\n"
    ".network>div{flex:1 1 22rem}\n"
    ".network p{margin-top:.5rem}\n"
    ".map{max-width:100%;font-size:12px;text-anchor:middle;fill:var(--dim)}\n"
    ".map path{stroke:var(--data);stroke-width:1.5}\n"
    ".map path.warn,.map path.bad{stroke:var(--tone);stroke-width:2;stroke-dasharray:6 5}\n"
    ".map polygon{fill:var(--data)}\n"
    ".map polygon.warn,.map polygon.bad{fill:var(--tone)}\n"
    ".map>text{stroke:var(--card);stroke-width:10;stroke-linejoin:round;paint-order:stroke}\n"
    ".map text.warn,.map text.bad,.map g:not(.good){fill:var(--tone);font-weight:600}\n"
    ".map rect{fill:var(--tint);stroke:var(--tone)}\n"
    ".map .good rect{fill:var(--page);stroke:var(--line)}\n"
    ".map .leader rect{stroke:var(--tone);stroke-width:2}\n"
    ".map .name{fill:var(--text);font-size:13px;font-weight:600}\n";

static const char backups[] =
    "dl{display:grid;grid-template-columns:2.5fr 1fr 1.5fr 1.5fr 1.5fr;gap:.375rem 1rem;"
    "padding:.5rem 0;border-top:1px solid var(--line)}\n"
    "dl:last-child{padding-bottom:0}\n"
    "dt{font-size:.8125rem;color:var(--dim)}\n"
    "dd small{display:block;font-weight:400}\n"
    "@media (max-width:56rem){dl{grid-template-columns:1fr 1fr}.target{grid-column:span 2}}\n";

/* The picture has the colors of a file of its own, which these rules replace. A narrow screen gets
 * the text instead, because it would shrink the picture too much. */
static const char graph[] =
    ".picture svg{display:block;max-width:100%;height:auto;fill:var(--text)}\n"
    ".picture text[fill]{fill:var(--dim)}\n"
    ".picture rect,.picture line{stroke:var(--line)}\n"
    ".picture rect{fill:var(--page)}\n"
    ".picture rect[fill='" PICTURE_FILL_SSH "']{fill:var(--good-tint)}\n"
    ".picture rect[fill='" PICTURE_FILL_WIDE "']{fill:var(--warn-tint)}\n"
    "#access>p{margin-bottom:.5rem}\n"
    ".outline{display:none}\n"
    "@media (max-width:56rem){.picture{display:none}.outline{display:block}}\n";

/* On a narrow screen, the row of a member or a user becomes a block with its own labels. */
static const char narrow[] =
    "@media (max-width:56rem){\n"
    ".details{grid-template-columns:1fr}\n"
    ".charts{grid-template-columns:1fr 1fr}\n"
    "#members table,#members tbody{display:block}\n"
    "#members thead,#users thead{position:absolute;clip-path:inset(50%);width:1px;overflow:hidden;"
    "display:block}\n"
    "#members tbody tr{display:grid;grid-template-columns:repeat(8,1fr);gap:.375rem .25rem;"
    "padding:.625rem 1.125rem}\n"
    "#members table tbody tr>:nth-child(n){width:auto;padding:0;text-align:left;"
    "grid-column:span 2}\n"
    "#members table tbody tr>:first-child{grid-column:span 4}\n"
    "#members table tbody tr>:nth-child(2){grid-column:span 4;text-align:right}\n"
    "#members table tbody tr>:nth-child(3){grid-column:span 8}\n"
    ".release{margin-top:-.375rem;font-size:.8125rem;color:var(--dim)}\n"
    "#members tbody th small{display:block;width:200%}\n"
    "#users table,#users tbody{display:block}\n"
    "#users tbody tr{display:grid;grid-template-columns:3fr 3fr 3fr 4fr;gap:.375rem .25rem;"
    "padding:.625rem 0}\n"
    "#users td{padding:0;text-align:left;white-space:normal}\n"
    "#users td:not([data-label]){grid-column:span 4}\n"
    "#users td:empty{display:none}\n"
    "[data-label]::before{content:attr(data-label);display:block;font-size:.75rem;"
    "color:var(--dim)}}\n"
    "@media (max-width:32rem){\n"
    "body{padding:.75rem .75rem 1.5rem}\n"
    "main,.details,.stack,.charts{gap:.75rem}\n"
    "figure{padding:.75rem}\n"
    "#verdict{padding:1rem}\n"
    "h1 strong{display:block}}\n";

void style_sheet(struct buf *out)
{
    static const char *const parts[] = {colors, base,    verdict, tables, charts,
                                        links,  backups, graph,   narrow};
    for (size_t i = 0; i < ARRAY_LEN(parts); i++)
        buf_append_str(out, parts[i]);
    buf_printf(out,
               ".live #verdict::after{animation:show 0s %ds forwards}\n"
               ".live #verdict>*{animation:hide 0s %ds forwards}\n"
               ".live #verdict~*{animation:fade 0s %ds forwards}\n",
               STYLE_STALE_S, STYLE_STALE_S, STYLE_STALE_S);
}

void style_policy(struct buf *out)
{
    AUTO(buf_fini) struct buf sheet = {0};
    uint8_t hash[DIGEST_SHA256_LEN];
    style_sheet(&sheet);
    digest_sha256(buf_slice(&sheet), hash);
    buf_append_str(out, "default-src 'none'; style-src 'sha256-");
    base64_encode(slice_of(hash, sizeof(hash)), out);
    buf_append_str(out, "'; img-src data:; base-uri 'none'; form-action 'none'");
}
