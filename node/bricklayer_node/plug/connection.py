"""Sends HTTP requests to a plug. Wi-Fi loses some of them, so each one must be safe to repeat."""

from __future__ import annotations

import base64
import hashlib
import json
import os
import re
import time
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from typing import Any, NamedTuple

# All three kinds of plugs have this user, and only Shelly Gen1 can change it.
DEFAULT_USER = "admin"
ANSWER_SECONDS = 3.0
TRIES = 3
PAUSE_SECONDS = 0.5
MAX_ANSWER = 1 << 16


class PlugError(Exception):
    """Its text never has a password, or a URL that may contain one."""


class Answer(NamedTuple):
    status: int
    challenge: str
    # `None` if it is not JSON.
    body: Any


class Connection:
    def __init__(self, host: str, port: int, user: str, password: str) -> None:
        self.host, self.port, self.user, self.password = host, port, user, password
        self.challenge: dict[str, str] = {}
        self.uses = 0

    def error(self, text: str) -> PlugError:
        return PlugError(f"the plug at {self.host} {text}")

    def send(self, path: str, body: str | None = None, authorization: str = "") -> Answer:
        reason = ""
        for attempt in range(TRIES):
            time.sleep(PAUSE_SECONDS * attempt)
            try:
                answer = self.send_once(path, body, authorization)
            except OSError as error:
                reason = error.strerror or "timed out"
            except (HTTPException, ValueError):
                reason = "invalid HTTP"
            else:
                if answer.status != HTTPStatus.TOO_MANY_REQUESTS:
                    return answer
                reason = "too many requests"
        raise self.error(f"does not answer ({reason}); check that it is in its socket and in the network")

    def send_once(self, path: str, body: str | None, authorization: str) -> Answer:
        with closing(HTTPConnection(self.host, self.port, timeout=ANSWER_SECONDS)) as http:
            http.connect()
            # Without `SetOption128 1`, Tasmota drops a request that does not name its address here.
            headers = {"Referer": f"http://{http.sock.getpeername()[0]}/", "Connection": "close"}
            if authorization:
                headers["Authorization"] = authorization
            if body:
                headers["Content-Type"] = "application/json"
            http.request("POST" if body else "GET", path, body, headers)
            response = http.getresponse()
            text = response.read(MAX_ANSWER)
        try:
            parsed = json.loads(text)
        except ValueError:
            parsed = None
        return Answer(response.status, response.getheader("WWW-Authenticate", ""), parsed)

    def accepted(self, answer: Answer) -> dict[str, Any]:
        if answer.status == HTTPStatus.UNAUTHORIZED:
            raise self.error("refuses the password")
        if answer.status != HTTPStatus.OK or not isinstance(answer.body, dict):
            raise self.error(f"gives an unexpected answer (HTTP status {answer.status})")
        return answer.body

    def get_with_basic_login(self, path: str) -> dict[str, Any]:
        login = base64.b64encode(f"{self.user}:{self.password}".encode()).decode()
        return self.accepted(self.send(path, authorization=f"Basic {login}"))

    def post_with_digest_login(self, path: str, body: str) -> dict[str, Any]:
        """RFC 7616 with SHA-256, which `urllib` lacks. A plug has few nonces, so one is used until it is refused."""
        answer = self.send(path, body, self.digest(path))
        for _ in range(2):
            if answer.status == HTTPStatus.UNAUTHORIZED:
                self.challenge, self.uses = dict(re.findall(r'(\w+)="?([^",]*)', answer.challenge)), 0
                answer = self.send(path, body, self.digest(path))
        return self.accepted(answer)

    def digest(self, path: str) -> str:
        if not self.challenge:
            return ""
        self.uses += 1
        realm, nonce = self.challenge.get("realm", ""), self.challenge.get("nonce", "")
        count, own_nonce = f"{self.uses:08x}", os.urandom(8).hex()
        login = sha256(self.user, realm, self.password)
        response = sha256(login, nonce, count, own_nonce, "auth", sha256("POST", path))
        return (
            f'Digest username="{self.user}", realm="{realm}", nonce="{nonce}", uri="{path}", cnonce="{own_nonce}", '
            f'nc={count}, qop=auth, response="{response}", algorithm=SHA-256'
        )


def sha256(*parts: str) -> str:
    return hashlib.sha256(":".join(parts).encode()).hexdigest()
