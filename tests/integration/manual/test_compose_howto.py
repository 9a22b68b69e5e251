"""The Compose file in docs/howto/install.md, without Docker. tests/dist/image runs it with Docker."""

import json
import re

from harness import MOAT, has, run, test
from howto import CHECKOUT, Shell, blocks
from sshlab import Lab


@test("the Compose file fits the image, and its health check passes only while the image's server runs")
def compose_file(scratch):
    compose = blocks("docs/howto/install.md", "Docker Compose", language="yaml")[0].text
    image = (CHECKOUT / "Containerfile").read_text("utf-8").replace("\\\n", "")
    settings = dict(re.findall(r"^(ENV|VOLUME|EXPOSE|CMD) (.*)", image, re.M))
    has(run([MOAT, "version"])[1].decode(), re.search(r"image: localhost/moat:(\S+)", compose)[1])
    has(compose, f':{settings["EXPOSE"]}"]', f':{settings["VOLUME"]}"]')

    lab = Lab(scratch, "ann")
    environment = "env " + settings["ENV"].replace(settings["VOLUME"], "/home/ann/volume")
    health = environment + re.search(r"test: \[CMD,(.*?)]", compose)[1].replace(",", "")
    shell = Shell(lab, "ann")
    shell.fails(health + " --command-timeout 100ms")
    lab.start(" ".join([environment, *json.loads(settings["CMD"])]), "ann").logs("ready to serve")
    shell.sh(health)
