"""apiserver_watch.py VERSION - print a line "REVISION KEY" for each later change of a ConfigMap.

kube-apiserver serves this watch from its watch cache.
"""

import json
import sys

from apiserver import MAPS, response_to


def main(revision):
    while True:  # kube-apiserver ends the watch of a slow reader
        with response_to("GET", f"{MAPS}?watch=1&resourceVersion={revision}") as watch:
            for line in watch:
                metadata = json.loads(line)["object"]["metadata"]
                revision = metadata["resourceVersion"]
                print(revision, "/registry/configmaps/default/" + metadata["name"], flush=True)


main(sys.argv[1])
