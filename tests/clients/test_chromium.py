"""Debian's Chromium shows the page of `moat ctl web`.

If MOAT_SCREENSHOTS names a directory, each state is saved there in light and dark, for a desktop and a phone.
"""

import json
import os
import re
import signal
from pathlib import Path

import setting
from backup_reports import send
from browser import DESKTOP, PHONE, Browser
from cluster import Cluster
from harness import MOAT, Server, check, has, run, same, test, wait_for
from status_page import SHOWN_S_MAX, Web

KEYS = ["<script>", "<script>alert(1)</script>", "<script>/a", '"><img src=x onerror=alert(1)>/a']
KEYS += ["\u202e" + "W" * 300 + "/a"]
# Elements that stick out of the screen or of their card. A table's head is hidden on a phone.
OVERFLOWING = """[...document.querySelectorAll('body *:not(thead, thead *, svg *)')].filter(e => {
    const card = e.parentElement.closest('section, figure') || document.documentElement;
    return e.getBoundingClientRect().right > card.getBoundingClientRect().right + 1;
}).map(e => e.outerHTML)"""
# Each text's color, and the color behind it.
COLORS = """[...new Set([...document.querySelectorAll('body *')].filter(e =>
    [...e.childNodes].some(n => n.nodeType == Node.TEXT_NODE && n.data.trim())).map(e => {
    let behind = e;
    while (getComputedStyle(behind).backgroundColor == 'rgba(0, 0, 0, 0)') behind = behind.parentElement;
    return getComputedStyle(e).color + '/' + getComputedStyle(behind).backgroundColor;
}))]"""


def luminance(color):
    """WCAG 2.2, "relative luminance"."""
    parts = [int(part) / 255 for part in re.findall(r"\d+", color)]
    red, green, blue = (p / 12.92 if p <= 0.04045 else ((p + 0.055) / 1.055) ** 2.4 for p in parts)
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue


def looks_right(browser, web, state):
    for scheme in ("light", "dark"):
        for name, size in (("phone", PHONE), ("desktop", DESKTOP)):
            browser.screen(size, scheme)
            same(browser.value("document.documentElement.scrollWidth"), size[0], f"{state} on a {name}")
            same(browser.value(OVERFLOWING), [], f"{state} on a {name}")
            if directory := os.environ.get("MOAT_SCREENSHOTS"):
                browser.screenshot(f"{directory}/{state}-{name}-{scheme}.png", size, scheme)
        background = browser.value("getComputedStyle(document.documentElement).backgroundColor")
        same(luminance(background) > 0.5, scheme == "light", background)
        for pair in browser.value(COLORS):
            darker, lighter = sorted(map(luminance, pair.split("/")))
            check((lighter + 0.05) / (darker + 0.05) >= 4.5, "low contrast:", pair, state, scheme)
    same(browser.value("document.querySelectorAll('script, img, iframe').length"), 0)
    same(browser.problems, [])
    same({url for url in browser.requests if not url.startswith("data:")}, {web.url})


@test("the page follows a cluster by itself: healthy, a key named <script>, a member down, no quorum")
def states(scratch):
    def etcd(_, *flags, **options):
        return setting.Etcd(scratch, scratch.kind, *flags, **options)

    cluster = Cluster(scratch, kind=Server if scratch.kind == "moat" else etcd).start()
    web = Web(scratch, "--endpoints", cluster.endpoints)
    with Browser(scratch) as browser:
        browser.open(web.url)
        browser.shows("h1", "Healthy. Can lose 1 member.")
        browser.shows("title", "Healthy")
        browser.shows("#members", "Leader")
        browser.shows("#members tbody th b", "m1\nm2\nm3")
        browser.shows("#links td:first-child", "m1 \u2013 m2\nm1 \u2013 m3\nm2 \u2013 m3")
        looks_right(browser, web, "healthy")

        if scratch.kind == "moat":  # etcd reports no key names
            for key in KEYS:
                cluster.client(cluster.members[0]).put(key.encode(), b"x")
            browser.shows("#space code", '"><img src=x onerror=alert(1)>/')
            browser.shows("#space code", "\\u202eWWW")
            browser.shows("#space code", "<script>alert(1)</")
            looks_right(browser, web, "script")
            send(cluster.members[0])
            send(cluster.members[0], target="s3://" + KEYS[-1], host=KEYS[1], stopped=True,
                 gaps=[{"first": 1200, "last": 1299}], drill_passed=False)
            browser.shows("#backups", "Failed 9 hours ago")
            looks_right(browser, web, "backups")

        cluster.members[2].kill()
        browser.shows("h1", "Degraded. 1 member is unreachable.")
        browser.shows("#members tr.bad", "refused")
        has(browser.text("#members tr.bad"), "m3", "Unreachable")
        looks_right(browser, web, "member-down")

        cluster.members[1].kill()
        browser.shows("h1", "No quorum. Writes fail.")
        browser.shows("title", "No quorum")
        looks_right(browser, web, "no-quorum")


@test("updates keep the scroll position, and a page that does not update stops saying Healthy")
def updates(scratch):
    web = Web(scratch, "--endpoints", scratch.server().url)
    with Browser(scratch) as browser:
        browser.screen(PHONE)
        browser.open(web.url)
        browser.shows("#warnings", "authentication is off")
        browser.next_load()
        browser.value("scrollTo(0, 150)")
        for _ in range(2):
            browser.next_load()
        wait_for(lambda: browser.value("scrollY") == 150, SHOWN_S_MAX, "the old scroll position")

        browser.value("document.querySelector('header a').click()")
        browser.shows("h1", "Paused.")
        browser.value("document.querySelector('header a').click()")
        browser.shows("h1", "Healthy.")

        browser.next_load()
        web.process.send_signal(signal.SIGSTOP)
        browser.abandon_reload()
        wait_for(lambda: "Healthy" not in browser.text("body"), SHOWN_S_MAX, "the end of the verdict")

        web.process.send_signal(signal.SIGCONT)
        browser.open(web.url)
        browser.shows("h1", "Healthy.")
        web.kill()
        browser.shows("body", "ERR_")  # the browser's own error page
        check("Healthy" not in browser.value("document.title"), "the title still says Healthy")


@test("the graph of who can reach what shows names as text, in a picture and on a phone")
def graph(scratch):
    key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f"
    ssh = {"account": "etcd", "key": key, "reach": ["localhost:2379", "db.example.com:5432"], "listen": 8001}
    users = {"root": {"may": "root"}, "backup": {"may": "snapshot"}, "monitor": {"read": "/a/*", "ssh": ssh}}
    users |= {f"web{i}": {"read": "/config/*", "write": "/web/*"} for i in range(6)}
    users |= {KEYS[i]: {"write": [{"prefix": name} for name in KEYS[i:]]} for i in (1, 3, 4)}
    path = Path(scratch.sub("access.yaml"))
    path.write_text(json.dumps({"users": users}), "utf-8")
    flags = ["--endpoints", scratch.server().url, "--user", "root:pw", "--command-timeout=60s"]
    status, _, err = run([MOAT, "access", "apply", path, *flags])
    same(status, 0, err.decode())
    web = Web(scratch, *flags, "--access", path)
    with Browser(scratch) as browser:
        browser.screen(PHONE)
        browser.open(web.url)
        browser.shows("#access pre", "<script>alert(1)</script>")
        has(browser.value("document.querySelector('#access svg').textContent"), KEYS[1], "localhost:2379")
        looks_right(browser, web, "graph")
