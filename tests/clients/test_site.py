"""`make site` builds the manual, and Chromium shows it from local files.

If MOAT_SCREENSHOTS names a directory, some pages are saved there, for a desktop and a phone.
"""

import functools
import importlib.util
import os
import re
from pathlib import Path
from urllib.parse import quote, unquote

from browser import DESKTOP, PHONE, Browser
from harness import WAIT_S, LeftOut, check, has, run, same, test, wait_for
from howto import CHECKOUT

SITE = CHECKOUT / "build/site"
BUILD_S_MAX = 900
PAGES = ["index", "docs/index", "docs/howto/recovery", "docs/reference/flags", "docs/reference/performance",
         "man/moat-ctl.1"]


def build(*root):
    if not all(map(importlib.util.find_spec, ("sphinx", "myst_parser", "furo"))):
        raise LeftOut("Sphinx is not installed; run: make site")
    status, _, errors = run([str(CHECKOUT / "tools/site/build"), *root], timeout=BUILD_S_MAX)
    return status, errors.decode()


@functools.cache
def pages():
    """Build the site once. Return the text of each HTML file."""
    same(build(), (0, ""))
    return {path: path.read_text("utf-8") for path in SITE.rglob("*.html")}


@test("the site has every page, and each link and resource leads to a file and an anchor of the site")
def links(_scratch):
    anchors = {path: set(re.findall(r' id="([^"]*)"', text)) for path, text in pages().items()}
    for source in [*CHECKOUT.glob("docs/**/*.md"), *CHECKOUT.glob("man/*.md")]:
        name = str(source.relative_to(CHECKOUT).with_suffix(".html")).replace("README", "index")
        has(pages()[SITE / "index.html"], f'href="{name}"')
    broken = set()
    for path, text in pages().items():
        for kind, target in set(re.findall(r'<(a|link|img|script)\b[^>]* (?:href|src)="([^"]*)"', text)):
            name, _, anchor = unquote(target).partition("#")
            file = Path(os.path.normpath(path.parent / name.partition("?")[0])) if name else path
            if kind == "a" and "://" in target:
                continue
            if not file.is_file() or file.is_symlink() or (anchor and anchor not in anchors[file]):
                broken.add((path.name, target))
    same(broken, set())


@test("the site's man pages have their options")
def options(scratch):
    pages()
    with Browser(scratch) as browser:
        for page, option in (("moat-ctl.1", "--keys-only"), ("moat-server.8", "--snapshot-send-rate=SIZE")):
            browser.open((SITE / f"man/{page}.html").as_uri())
            has(browser.text("article li"), option)


@test("the site's search finds an error message and an option without a network")
def search(scratch):
    pages()
    with Browser(scratch) as browser:
        for words, page in (("database space exceeded", "docs/howto/troubleshooting.html"),
                            ("--quota-backend-bytes", "docs/reference/flags.html")):
            browser.open(f"{(SITE / 'search.html').as_uri()}?q={quote(words)}")
            browser.shows("#search-results", "Search finished")
            found = browser.value("[...document.querySelectorAll('ul.search a')].map(a => a.pathname)")
            check(str(SITE / page) in found, words, found)
        same([url for url in browser.requests if not url.startswith(("file:", "data:"))], [])
        same(browser.problems, [])


@test("the site fits a phone's screen, where a button opens the navigation")
def screens(scratch):
    pages()
    entry = "document.querySelector('.sidebar-tree a').getBoundingClientRect()"
    with Browser(scratch) as browser:
        for page in PAGES:
            browser.open((SITE / f"{page}.html").as_uri())
            for name, size in (("desktop", DESKTOP), ("phone", PHONE)):
                browser.screen(size)
                same(browser.value("document.documentElement.scrollWidth"), size[0], f"{page} on a {name}")
                if directory := os.environ.get("MOAT_SCREENSHOTS"):
                    browser.picture(f"{directory}/site-{page.replace('/', '-')}-{name}.png")
        browser.open((SITE / "index.html").as_uri())
        check(browser.value(f"{entry}.right <= 0"), "the navigation covers the page")
        browser.value("document.querySelector('.nav-overlay-icon').click()")
        wait_for(lambda: browser.value(f"{entry}.left >= 0"), WAIT_S, "the navigation")
        same(browser.problems, [])


@test("a broken link or anchor fails the site's build, and leaves no site")
def broken_links(scratch):
    root = Path(scratch.sub("manual"))
    (root / "docs").mkdir(parents=True)
    (root / "docs/README.md").write_text("# Index\n\n## A heading\n", "utf-8")
    for target, error in (("docs/README.md#a-heading", ""), ("docs/README.md#gone", "#gone"),
                          ("#gone", "#gone"), ("docs/gone.md", "docs/gone.md leads to no file")):
        (root / "README.md").write_text(f"# moat\n\n[link]({target})\n", "utf-8")
        status, said = build(str(root))
        same((status, (root / "build/site/index.html").exists()), (1, False) if error else (0, True), said)
        has(said, error)
