"""A running `moat ctl web`, and the text of its page."""

import html
import http.client
import re
import subprocess
from urllib.parse import urlsplit

from harness import MOAT, Failure, check, plain_environment, same, wait_for

SHOWN_S_MAX = 60


def text_of(page, section=None):
    """What a reader sees of the page, or of the section with this ID."""
    found = re.search(f"<section id={section}.*?</section>" if section else "<body.*", page, re.S)
    return " ".join(html.unescape(re.sub("<[^>]*>", " ", found[0])).split()) if found else ""


class Web:
    """wrapper: a command that runs it, for example in another network."""

    def __init__(self, scratch, *flags, wrapper=()):
        self.log_path = scratch.sub(f"web-{len(scratch.servers)}.log")
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(
                [*wrapper, MOAT, "ctl", "web", *flags],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=log,
                env={**plain_environment(), "MOAT_CLIENT_DIR": scratch.sub("no-client")},
            )
        scratch.servers.append(self)
        self.url = self.process.stdout.readline().decode().strip()
        check(self.url, "moat ctl web printed no URL:", self.log())
        self.port, self.path = urlsplit(self.url).port, urlsplit(self.url).path

    def log(self):
        with open(self.log_path, encoding="utf-8") as log:
            return log.read()

    def request(self, path=None, method="GET", **headers):
        """The status, the headers and the body."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=SHOWN_S_MAX)
        try:
            connection.request(method, path or self.path, headers=headers)
            response = connection.getresponse()
            return response.status, response.headers, response.read().decode()
        finally:
            connection.close()

    def page(self):
        status, _, body = self.request()
        same(status, 200, body)
        return body

    def shows(self, section, *patterns):
        """Wait until the section's text matches all patterns. Return that page."""

        def shown():
            page = self.page()
            return all(re.search(pattern, text_of(page, section)) for pattern in patterns) and page

        try:
            return wait_for(shown, SHOWN_S_MAX, f"{patterns} in the section {section}")
        except Failure as failure:
            raise Failure(f"{failure}; the page says:\n{text_of(self.page())}") from None

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process.stdout.close()
