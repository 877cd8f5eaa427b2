#!/usr/bin/env python3
"""A controller that uses only HTTP and Python's standard library.

It takes part in the election "painter", as a Go program does with typed.Lead. While it leads, it copies the
color of each widget into the widget's status.

    ctl cluster client-cert --write-kind widget --write-kind leader/painter --docker-dir certs painter
    python3 leader.py certs 192.0.2.10:8377 192.0.2.11:8377 192.0.2.12:8377
"""

import http.client
import json
import os
import ssl
import sys
import time
import uuid
from collections.abc import Iterator
from contextlib import closing
from typing import Any
from urllib.parse import urlencode

TTL = 10  # seconds until another candidate takes over from a dead leader
PAUSE = 0.5  # seconds between two rounds

Object = dict[str, Any]


class Cluster:
    def __init__(self, certs: str, managers: list[str]) -> None:
        self.managers = managers
        self.tls = ssl.create_default_context(cafile=f"{certs}/ca.pem")
        self.tls.load_cert_chain(f"{certs}/cert.pem", f"{certs}/key.pem")

    def call(self, method: str, path: str, body: Object | None = None) -> tuple[int, Object]:
        """Repeat a request until a manager answers it. Its key keeps a write from being made twice."""
        headers = {"Content-Type": "application/json", "Idempotency-Key": str(uuid.uuid4())}
        while True:
            try:
                with closing(http.client.HTTPSConnection(self.managers[0], context=self.tls, timeout=TTL / 4)) as conn:
                    conn.request(method, f"/v1/{path}", json.dumps(body) if body else None, headers)
                    reply = conn.getresponse()
                    answer: Object = json.loads(reply.read() or "{}")
                if reply.status < 300 or reply.status in (404, 409, 412):
                    return reply.status, answer
                if reply.status not in (429, 503, 504):
                    raise RuntimeError(answer["detail"])
            except (OSError, http.client.HTTPException) as error:
                print(f"{self.managers[0]}: {error}", file=sys.stderr)

            self.managers.append(self.managers.pop(0))
            time.sleep(PAUSE)

    def pages(self, kind: str) -> Iterator[list[Object]]:
        query = {"limit": "100"}
        while True:
            _, page = self.call("GET", f"resources/{kind}?{urlencode(query)}")
            yield page["items"]
            if "continue" not in page:
                return
            query["continue"] = page["continue"]


def paint(cluster: Cluster, session: Object, widgets: list[Object]) -> None:
    writes = [
        {"op": "patch", "kind": "widget", "name": w["name"], "version": w["version"], "status": w["value"].get("color")}
        for w in widgets
        if isinstance(w.get("value"), dict) and w.get("status") != w["value"].get("color")
    ]

    # The fence stops a leader that was deposed, even if it does not know that yet. The next round handles a conflict.
    if writes:
        cluster.call("POST", "transactions", {"preconditions": [{"session": session["id"]}], "writes": writes})


def lead(cluster: Cluster, session: Object) -> None:
    """Reconcile until the leadership is lost."""
    while True:
        for widgets in cluster.pages("widget"):
            status, _ = cluster.call("POST", f"sessions/{session['id']}/renew")
            if status != 200:
                return
            paint(cluster, session, widgets)
        time.sleep(PAUSE)


def main() -> None:
    cluster = Cluster(sys.argv[1], sys.argv[2:])
    while True:
        status, session = cluster.call("POST", "sessions", {"election": "painter", "ttl": f"{TTL}s", "value": os.getpid()})
        if status == 201:
            print("leading in term", session["revision"], flush=True)
            try:
                lead(cluster, session)
            finally:
                cluster.call("DELETE", f"sessions/{session['id']}")
            print("no longer leading", flush=True)
        time.sleep(PAUSE)


if __name__ == "__main__":
    main()
