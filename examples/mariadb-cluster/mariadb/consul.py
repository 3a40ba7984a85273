"""Stores the members' shared state in Consul, under service/mariadb/.

Requests raise OSError if Consul does not respond.
"""

import base64
import json
import urllib.error
import urllib.request
from pathlib import Path

PLACE = "service/mariadb/"


class Consul:
    def __init__(self) -> None:
        self.token = Path("/run/secrets/consul-token").read_text().strip()
        # Consul deletes this member's keys when its session expires.
        self.session = ""

    def ask(self, method: str, path: str, body: object = None) -> object:
        data = None if body is None else json.dumps(body).encode()
        headers = {"X-Consul-Token": self.token}
        request = urllib.request.Request(f"http://127.0.0.1:8500/v1/{path}", data=data, method=method, headers=headers)
        with urllib.request.urlopen(request, timeout=5) as answer:
            return json.load(answer)

    def renew(self) -> None:
        try:
            if self.session:
                self.ask("PUT", f"session/renew/{self.session}")
                return
        except urllib.error.HTTPError as error:
            if error.code != 404:
                raise
        about = {"Name": "mariadb", "TTL": "10s", "LockDelay": "1s", "Behavior": "delete"}
        self.session = self.ask("PUT", "session/create", about)["ID"]

    def leave(self) -> None:
        """Destroys the session, so that the other members do not have to wait for it to expire."""
        try:
            if self.session:
                self.ask("PUT", f"session/destroy/{self.session}")
        except OSError as error:
            print(f"Cannot destroy the Consul session, so it will expire instead: {error}", flush=True)

    def hold(self, key: str, value: object) -> bool:
        """Acquires a key for the life of the session. Returns False if another session holds it."""
        return self.ask("PUT", f"kv/{PLACE}{key}?acquire={self.session}", value)

    def release(self, key: str) -> None:
        self.ask("PUT", f"kv/{PLACE}{key}?release={self.session}")

    def put(self, key: str, value: object) -> None:
        self.ask("PUT", f"kv/{PLACE}{key}", value)

    def all(self, below: str = "") -> dict[str, object]:
        try:
            entries = self.ask("GET", f"kv/{PLACE}{below}?recurse&consistent")
        except urllib.error.HTTPError as error:
            if error.code != 404:
                raise
            return {}
        # A released key has no value.
        filled = [entry for entry in entries if entry["Value"]]
        return {entry["Key"][len(PLACE + below) :]: json.loads(base64.b64decode(entry["Value"])) for entry in filled}
