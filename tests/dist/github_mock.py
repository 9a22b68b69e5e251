"""github_mock.py DIRECTORY - the part of GitHub's API that gh needs for one release, on 127.0.0.1:8080.

gh reaches it as an HTTP proxy, with GH_HOST=github.localhost. The release is in DIRECTORY/release.json,
and its files are in DIRECTORY/assets. A request fails if DIRECTORY/fail contains the end of its URL.
"""

import json
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from urllib.parse import unquote

API = "http://api.github.localhost/"
RELEASES = API + "repos/Owner/project/releases"
STATE, ASSETS, FAIL = (Path(sys.argv[1], name) for name in ("release.json", "assets", "fail"))
NOT_FOUND = 404, {"message": "Not Found"}


def load():
    if not STATE.exists():
        return {}
    assets = [{"name": path.name, "url": f"{RELEASES}/assets/{path.name}"} for path in ASSETS.iterdir()]
    return json.loads(STATE.read_bytes()) | {
        "id": 1, "url": RELEASES + "/1", "upload_url": RELEASES + "/1/assets{?name,label}", "assets": assets}


def graphql(query, release):
    if b"ref(" in query:
        return {"ref": {"id": "tag"}}
    return {"release": {"databaseId": 1, "isDraft": release["draft"]} if release else None}


def respond(method, url, body):
    release = load()
    result = {}
    if FAIL.exists() and url.endswith(FAIL.read_text("utf-8").strip()):
        return 403, {"message": "injected failure"}
    match method, url.split("?")[0].removeprefix(RELEASES).removeprefix(API).strip("/").split("/"):
        case "POST", ["graphql"]:
            result = {"data": {"repository": graphql(body, release)}}
        case "GET", [""]:
            result = [release] if release else []
        case "GET", ["1"]:
            result = release
        case "GET", ["latest"] | ["tags", _] if release and not release["draft"]:
            result = release
        case ("POST", [""]) | ("PATCH", ["1"]) if bool(release) == (method == "PATCH"):
            STATE.write_text(json.dumps(release | json.loads(body)), "utf-8")
            result = load()
        case "POST", ["1", "assets"]:
            with open(ASSETS / url.split("name=")[1], "xb") as file:
                file.write(body)
        case "GET", ["assets", name]:
            result = (ASSETS / name).read_bytes()
        case "DELETE", ["assets", name]:
            (ASSETS / name).unlink()
        case _:
            return NOT_FOUND
    return 200, result


class Handler(BaseHTTPRequestHandler):
    """Passes each request to respond."""

    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, result = respond(self.command, unquote(self.path), body)
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(result if isinstance(result, bytes) else json.dumps(result).encode())

    do_GET = do_POST = do_PATCH = do_DELETE = serve


ASSETS.mkdir(parents=True)
HTTPServer(("127.0.0.1", 8080), Handler).serve_forever()
