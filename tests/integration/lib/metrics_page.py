"""Fetches and parses /metrics."""

import re

from harness import check, has, same
from json_gateway import ask


class Families:
    """The text format: name → type, and name with labels → value."""

    def __init__(self, text):
        self.types, self.help, self.values = {}, {}, {}
        for line in text.splitlines():
            if line.startswith("# HELP "):
                _, _, name, self.help[name] = line.split(" ", 3)
            elif line.startswith("# TYPE "):
                _, _, name, self.types[name] = line.split(" ")
            elif line:
                name, _, value = line.rpartition(" ")
                self.values[name] = float(value)

    def __getitem__(self, name):
        check(name in self.values, name, "is not among the series")
        return self.values[name]

    def shapes(self, family):
        """Each series of a family without its values of labels other than le."""
        found = set()
        for name in self.values:
            if re.match(rf"{family}(_bucket|_sum|_count)?(\{{|$)", name):
                found.add(re.sub(r'(?<!\ble)="[^"]*"', '=""', name))
        return found


def scrape(address):
    answer = ask(address, "GET", "/metrics")
    same(answer.status, 200)
    has(answer.headers["content-type"], "text/plain; version=0.0.4; charset=utf-8")
    return Families(answer.body.decode())
