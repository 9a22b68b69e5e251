"""Debian's Chromium without a screen, driven through its DevTools protocol over a pipe."""

import base64
import glob
import json
import os
import select
import subprocess
import time

import harness
import setting

ANSWER_S_MAX = 60
DESKTOP, PHONE = (1280, 800), (360, 740)
FONTS = """<fontconfig><cachedir prefix="xdg">fontconfig</cachedir><dir>{debian}/usr/share/fonts</dir>
<include ignore_missing="yes">/etc/fonts/fonts.conf</include></fontconfig>"""
FLAGS = [
    "--headless",
    "--remote-debugging-pipe",
    "--no-sandbox",  # the sandbox refuses to run as root, and the browser sees only the tests' pages
    "--no-first-run",
    "--no-proxy-server",
    "--disable-gpu",
    "--disable-dev-shm-usage",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-quic",
    "--disable-sync",
    "--disable-crash-reporter",
    "--hide-scrollbars",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
]


class Browser:
    """One tab. `problems` has what its console reported, such as violations of the page's CSP."""

    def __init__(self, scratch):
        program = setting.program("usr/lib/chromium/chromium")
        libraries = glob.glob(f"{setting.DEBIAN}/usr/lib/*-linux-*") + glob.glob(
            f"{setting.DEBIAN}/usr/lib/*-linux-*/pulseaudio"
        )
        with open(scratch.sub("fonts.conf"), "w", encoding="utf-8") as file:
            file.write(FONTS.format(debian=setting.DEBIAN))
        environment = {k: v for k, v in os.environ.items() if not k.startswith(("XDG_", "DBUS_"))}
        environment.update(HOME=scratch.path, TMPDIR=scratch.path, LD_LIBRARY_PATH=":".join(libraries))
        environment["FONTCONFIG_FILE"] = scratch.sub("fonts.conf")
        self.log_path = scratch.sub("chromium.log")
        with open(self.log_path, "ab") as log:
            # Chromium reads commands from descriptor 3, and answers on 4.
            self.process = subprocess.Popen(
                ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >&2', "sh", program, *FLAGS]
                + [f"--user-data-dir={scratch.sub('chromium')}", "about:blank"],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                env=environment,
                bufsize=0,
            )
        self.unread = b""
        self.calls = 0
        self.loads = 0
        self.problems = []
        self.requests = []
        self.session = None
        tab = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.call("Target.attachToTarget", targetId=tab, flatten=True)["sessionId"]
        for domain in ("Page", "Log", "Runtime", "Network"):
            self.call(f"{domain}.enable")
        self.screen(DESKTOP)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.stdin.close()  # Chromium then ends, with all its processes
        try:
            self.process.wait(ANSWER_S_MAX)
        finally:
            self.process.kill()
            self.process.stdout.close()

    def _receive(self):
        deadline = time.monotonic() + ANSWER_S_MAX
        while b"\0" not in self.unread:
            ready = select.select([self.process.stdout], [], [], max(deadline - time.monotonic(), 0))[0]
            piece = self.process.stdout.read(1 << 20) if ready else b""
            if not piece:
                with open(self.log_path, encoding="utf-8", errors="replace") as log:
                    raise harness.Failure(f"Chromium does not answer. Its log:\n{log.read()[-2000:]}")
            self.unread += piece
        text, self.unread = self.unread.split(b"\0", 1)
        message = json.loads(text)
        event, details = message.get("method"), message.get("params")
        if event == "Page.loadEventFired":
            self.loads += 1
        elif event == "Log.entryAdded":
            self.problems.append(details["entry"]["text"])
        elif event in ("Runtime.exceptionThrown", "Runtime.consoleAPICalled", "Page.javascriptDialogOpening"):
            self.problems.append(f"a script ran: {details}")
        elif event == "Network.requestWillBeSent":
            self.requests.append(details["request"]["url"])
        return message

    def _try(self, method, **params):
        self.calls += 1
        command = {"id": self.calls, "method": method, "params": params}
        if self.session:
            command["sessionId"] = self.session
        self.process.stdin.write(json.dumps(command).encode() + b"\0")
        while (message := self._receive()).get("id") != self.calls:
            pass
        return message

    def call(self, method, **params):
        """A call fails if the page reloads at that moment, so it is repeated."""
        return harness.wait_for(
            lambda: (answer := self._try(method, **params)).get("result") is not None and answer,
            ANSWER_S_MAX,
            f"Chromium's answer to {method}",
        )["result"]

    def next_load(self):
        before = self.loads
        while self.loads == before:
            self._receive()

    def abandon_reload(self):
        """Wait for the next reload to begin, and stop it. Chromium evaluates nothing during a reload."""
        before = len(self.requests)
        while not any(url.startswith("http") for url in self.requests[before:]):
            self._receive()
        self.call("Page.stopLoading")

    def open(self, url):
        before = self.loads
        self.call("Page.navigate", url=url)
        while self.loads == before:
            self._receive()

    def value(self, expression):
        """The value of a JavaScript expression, in a page that has loaded completely."""
        guarded = f"document.readyState == 'complete' ? [{expression}] : null"

        def evaluated():
            answer = self.call("Runtime.evaluate", expression=guarded, returnByValue=True)
            harness.check("exceptionDetails" not in answer, f"{expression}: {answer}")
            return answer["result"].get("value")

        return harness.wait_for(evaluated, ANSWER_S_MAX, "a loaded page")[0]

    def text(self, selector):
        """The visible text of the elements that match, a line for each."""
        found = f"[...document.querySelectorAll({json.dumps(selector)})]"
        return "\n".join(" ".join(t.split()) for t in self.value(f"{found}.map(e => e.innerText)"))

    def shows(self, selector, wanted):
        """Wait until the page, by its own reloads, shows a text."""
        try:
            harness.wait_for(lambda: wanted in self.text(selector), ANSWER_S_MAX, f"{wanted!r} in {selector}")
        except harness.Failure as failure:
            raise harness.Failure(f"{failure}; the page says:\n{self.text('body')}") from None

    def screen(self, size, scheme="light", scale=1):
        self.call(
            "Emulation.setDeviceMetricsOverride",
            width=size[0],
            height=size[1],
            deviceScaleFactor=scale,
            mobile=False,
        )
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def screenshot(self, path, size, scheme, scale=1, reloads=True):
        """Save the whole page as a PNG file."""
        self.screen(size, scheme, scale)
        self.screen((size[0], self.value("Math.ceil(document.body.offsetHeight)")), scheme, scale)
        if reloads:
            self.next_load()  # a picture that is taken during a reload never arrives
        self.picture(path)

    def picture(self, path):
        """Save what the screen shows as a PNG file."""
        with open(path, "wb") as file:
            file.write(base64.b64decode(self.call("Page.captureScreenshot")["data"]))
