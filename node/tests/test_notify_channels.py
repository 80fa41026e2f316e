"""Tests the deliveries of the notifier, with servers on loopback."""

import json
import socket
import ssl
import subprocess
import tempfile
import threading
import time
import unittest
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from unittest.mock import patch
from urllib.parse import parse_qs, quote

from bricklayer_node.notify.channels import Channel
from bricklayer_node.notify.delivery import Courier
from bricklayer_node.notify.ledger import Ledger, Message
from bricklayer_node.notify.system import in_children

TOKEN = "4711:hidden-T0ken"
MAIL = {"from": "a@example.com", "to": ["b@example.com"], "user": None, "encryption": "none"}


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.paths.append(self.path)
        self.server.requests.append((self.headers, self.rfile.read(int(self.headers["Content-Length"]))))
        status, answer = self.server.answer(self)
        self.send_response_only(307 if self.path == "/moved" else status)
        self.send_header("Location", "/")
        self.end_headers()
        self.wfile.write(answer.encode())


class WithServer(unittest.TestCase):
    MESSAGE = Message.unlisted("Büro\r\nX-Email: =?utf-8?q?=0A?=", "<!channel> & " + "ä" * 3000)

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.folder, self.server = Path(folder.name), HTTPServer(("127.0.0.1", 0), Receiver)
        self.server.requests, self.server.paths, self.server.answer = [], [], lambda _: (200, "")
        self.host = f"127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=[0.01]).start()
        for cleanup in (folder.cleanup, self.server.server_close, self.server.shutdown):
            self.addCleanup(cleanup)

    def send(self, kind, url="http://HOST/", message=MESSAGE, **settings):
        (self.folder / "c.json").write_text(json.dumps({"kind": kind, "hasToken": False, "ca": None, **settings}))
        (self.folder / "c.url").write_text(url.replace("HOST", self.host))
        (self.folder / "c.token").write_text(f"{TOKEN}\n")
        return Channel(self.folder / "c.json").send(message)[:2]

    def mail_server(self, replies):
        """Returns its port, and a function that returns the lines that it has read."""
        listener, heard = self.keep(socket.create_server(("127.0.0.1", 0))), []
        self.keep(patch("socket.getfqdn", lambda: "node.example.com"))

        def serve():
            with listener.accept()[0] as client, client.makefile() as lines:
                client.sendall(replies)
                heard.extend(lines)

        server = threading.Thread(target=serve, daemon=True)
        server.start()
        return listener.getsockname()[1], lambda: server.join() or heard

    def keep(self, context):
        self.addCleanup(context.__exit__, None, None, None)
        return context.__enter__()


class Formats(WithServer):
    TEXT = '@everyone ``` *a* [b](c) "d" \\ & {{token}}'
    SHORT = Message(1, "m1", "db: down", f"{TEXT}\n\nFor details, run it.\n", True, [])
    LONG = SHORT._replace(body="".join(f"- service {it} is down: 🔥 run `it`\n" for it in range(3000)) + SHORT.body)

    def received(self, kind, url="http://HOST/", message=SHORT, **settings):
        self.assertEqual(self.send(kind, url, message, **settings), (True, ""))
        return self.server.paths[-1], *self.server.requests[-1]

    def test_text_stays_text(self):
        self.assertEqual([self.send("ntfy", "http://a:b%40@HOST"), self.send("slack")], [(True, "")] * 2)
        (headers, body), (_, document) = self.server.requests
        self.assertEqual((headers["X-Title"], headers["X-Email"]), ("B?ro X-Email: = ?utf-8?q?=0A?=", None))
        self.assertEqual(headers["Authorization"], "Basic YTpiQA==")
        self.assertTrue(3000 < len(body) < 4096 and self.MESSAGE.body.startswith(body.decode()))
        self.assertIn("&lt;!channel&gt; &amp; ", json.loads(document)["text"])

    def test_teams_gets_an_adaptive_card_without_markdown(self):
        document = json.loads(self.received("teams")[2])
        [attachment] = document["attachments"]
        kinds = document["type"], attachment["contentType"], attachment["content"]["type"]
        self.assertEqual(kinds, ("message", "application/vnd.microsoft.card.adaptive", "AdaptiveCard"))
        runs = [(it["type"], it["text"]) for block in attachment["content"]["body"] for it in block["inlines"]]
        self.assertEqual(runs, [("TextRun", it) for it in ("db: down", self.TEXT, "For details, run it.")])
        self.assertLess(len(self.received("teams", message=self.LONG)[2]), 28_000)

    def test_discord_confirms_the_message_and_mentions_nobody(self):
        path, _, body = self.received("discord", "http://HOST/api/webhooks/1/a?thread_id=2")
        self.assertEqual(path, "/api/webhooks/1/a?thread_id=2&wait=true")
        self.assertEqual(json.loads(body)["allowed_mentions"], {"parse": []})
        before, block, after = json.loads(body)["content"].split("```")
        self.assertTrue(before == after == "" and "db: down\n@everyone" in block, block)

    def test_a_long_message_loses_whole_lines_but_not_its_last_one(self):
        bot = {"server": f"http://{self.host}", "chat": "-1", "secrets": ["token"]}
        for kind, field, limit in (("discord", "content", 2000), ("telegram", "text", 4096)):
            text = json.loads(self.received(kind, message=self.LONG, **bot)[2])[field]
            self.assertTrue(limit * 0.8 < len(text.encode("utf-16-le")) / 2 <= limit, kind)
            self.assertIn("run `it`\n[...]\n\nFor details, run it.", text)

    def test_telegram_has_the_token_in_the_path_and_no_markup(self):
        path, headers, body = self.received("telegram", server=f"http://{self.host}/", chat="-1", secrets=["token"])
        self.assertEqual((path, headers["Authorization"]), (f"/bot{TOKEN}/sendMessage", None))
        expected = {"chat_id": "-1", "text": f"db: down\n{self.SHORT.body}"}
        self.assertEqual(json.loads(body), {**expected, "link_preview_options": {"is_disabled": True}})

    def test_gotify_takes_the_url_of_its_server_or_of_its_messages(self):
        for url in ("http://HOST/push/", "http://HOST/push/message"):
            path, headers, body = self.received("gotify", url, secrets=["token", "url"])
            self.assertEqual((path, headers["X-Gotify-Key"]), ("/push/message", TOKEN))
            self.assertEqual(json.loads(body), {"title": "db: down", "message": self.SHORT.body, "priority": 8})

    def test_the_values_in_an_own_body_are_escaped_for_its_type_and_never_expanded(self):
        text, form = self.SHORT.body, "application/x-www-form-urlencoded"
        for kind, template, parse, expected in (
            ("application/json", '{"a": {"b": "{{ text }}"}}', json.loads, {"a": {"b": text}}),
            (form, "a={{text}}&k={{token}}", parse_qs, {"a": [text], "k": [TOKEN]}),
            ("text/plain", "{{id}} {{state}} {{subject}} {{text}}", str, f"m1 alarm db: down {text}"),
        ):
            _, headers, body = self.received("webhook", body=template, contentType=kind, secrets=["token", "url"])
            self.assertEqual((headers.get_content_type(), parse(body.decode())), (kind, expected))
            self.assertEqual(headers["Authorization"], None if kind == form else f"Bearer {TOKEN}")


class Failures(WithServer):
    def test_no_failure_quotes_the_url_and_no_redirect_is_followed(self):
        for url in ("hidden", "http://HOST/hidden\x01", "http://127.0.0.1:hidden/", "http://HOST/moved"):
            is_done, reason = self.send("slack", url)
            self.assertTrue(not is_done and reason and "hidden" not in reason, reason)
        self.assertEqual(len(self.server.requests), 1)

    def test_a_failure_quotes_the_server_in_one_short_line(self):
        for answer, expected in {
            '{"description":\n "chat not found"}': '{"description": "chat not found"}',
            "<html><style>p {}</style><p>No&nbsp;such\x1b hook</p>": "No such hook",
            "no " * 5000: ("no " * 100)[:200] + "...",
        }.items():
            self.server.answer = lambda _, answer=answer: (400, answer)
            self.assertEqual(self.send("discord"), (False, f"HTTP 400 Bad Request: {expected}"))

    def test_a_server_that_repeats_the_request_reveals_no_secret(self):
        self.server.answer = lambda it: (404, f"no {it.path} {quote(it.path, safe='')} {it.headers['Authorization']}")
        bot = {"server": f"http://{self.host}", "chat": "1", "secrets": ["token"]}
        for kind, settings in (("telegram", bot), ("teams", {}), ("ntfy", {"hasToken": True})):
            _, reason = self.send(kind, "http://me:hidden@HOST/abcd/x?sig=hidden%2Bkey", **settings)
            self.assertRegex(reason, "^HTTP 404 Not Found: no /")
            self.assertNotRegex(reason, "hidden|abcd|key|4711|T0ken|bWU6aGlkZGVu")

    def test_a_refused_recipient_has_the_reason_of_the_server(self):
        port, _ = self.mail_server(b"220 relay\r\n250 relay\r\n250 ok\r\n550 5.7.68 no direct send\r\n250 ok\r\n")
        reason = "the server refuses b@example.com: SMTP 550 5.7.68 no direct send"
        self.assertEqual(self.send("mail", server="127.0.0.1", port=port, **MAIL), (False, reason))

    def test_a_server_without_starttls_gets_no_password(self):
        port, heard = self.mail_server(b"220 relay\r\n250-relay\r\n250 AUTH PLAIN\r\n")
        result = self.send("mail", server="127.0.0.1", port=port, **{**MAIL, "user": "a", "encryption": "starttls"})
        self.assertEqual((result, len(heard())), ((False, "STARTTLS extension not supported by server."), 1))

    def test_a_task_that_hangs_or_fails_leaves_the_others_alone(self):
        with patch("bricklayer_node.notify.system.VOLATILE", self.folder):
            outcomes = in_children({"a": lambda: time.sleep(600), "b": lambda: 1 / 0, "c": lambda: 7}, 3)
        self.assertEqual(list(outcomes.values()), [(None, "no answer within 3 s"), (None, "division by zero"), (7, "")])


class Queues(WithServer):
    def setUp(self):
        super().setUp()
        for name in ("delivery.VOLATILE", "delivery.STORED", "system.VOLATILE"):
            self.keep(patch(f"bricklayer_node.notify.{name}", self.folder))
        # It is this node's turn.
        self.keep(patch("bricklayer_node.notify.delivery.time.time", lambda: 0))
        self.keep(patch("builtins.print"))
        self.send("ntfy")
        self.server.requests.clear()
        self.ledger, self.retries = Ledger(), {}

    def deliver(self, title=None, is_alarm=True, expects_alarm=False):
        """Posts a message if there is a `title`. Returns the titles that the server has seen, and those that wait."""
        arrivals = {it.id: -1000 for it in self.ledger.messages}
        posted = title and self.ledger.post(title, "text", is_alarm, ["c"])
        courier = Courier(self.ledger, arrivals, self.retries, expects_alarm)
        courier.deliver([Channel(self.folder / "c.json")], "a", ["a"], posted)
        seen, self.server.requests = [headers["X-Title"] for headers, _ in self.server.requests], []
        return seen, [it.title for it in self.ledger.waiting("c")]

    def test_a_refused_message_never_delays_a_later_alarm(self):
        for status in (400, 403, 413, 500):
            self.server.answer = lambda it, status=status: (status if it.headers["X-Title"] == "long" else 200, "")
            self.assertEqual(self.deliver("long"), (["long"], ["long"]))
            self.assertEqual(self.deliver("next"), (["long", "next"], []))

    def test_a_server_that_is_busy_or_refuses_everything_loses_no_message(self):
        self.server.answer = lambda _: (429, "")
        self.deliver("one")
        self.assertEqual(self.deliver("two"), (["one"], ["one", "two"]))
        self.server.answer = lambda _: (400, "")
        self.assertEqual(self.deliver("three"), (["one", "three"], ["one", "two", "three"]))

    def test_an_all_clear_from_before_a_blackout_is_not_sent_again(self):
        self.ledger.post("all clear", "text", False, ["c"])
        self.assertEqual(self.deliver(expects_alarm=True), ([], ["all clear"]))
        self.assertEqual(self.deliver("down"), (["down"], []))
        self.ledger.post("all clear", "text", False, ["c"])
        self.assertEqual(self.deliver(), (["all clear"], []))


class Connections(WithServer):
    def test_dead_addresses_of_one_family_cost_one_attempt(self):
        """A listener with a full queue drops the packets of further clients."""
        mail_port, _ = self.mail_server(b"220 relay\r\n250 relay\r\n250 ok\r\n250 ok\r\n354 go\r\n250 ok\r\n")
        for port in (self.server.server_port, mail_port):
            self.keep(socket.create_server(("127.0.0.2", port), backlog=0))
            self.keep(socket.create_connection(("127.0.0.2", port)))
        resolve = socket.getaddrinfo

        def dead_first(host, port, *arguments, **options):
            dead = [(socket.AF_INET6, socket.SOCK_STREAM, 6, "", ("127.0.0.2", port))] * 100 if host == "relay" else []
            return dead + resolve("127.0.0.1" if dead else host, port, *arguments, **options)

        began = time.monotonic()
        with patch("socket.getaddrinfo", dead_first), patch("bricklayer_node.notify.connections.CONNECT_SECONDS", 0.5):
            self.assertEqual(self.send("slack", f"http://relay:{self.server.server_port}/"), (True, ""))
            self.assertEqual(self.send("mail", server="relay", port=mail_port, **MAIL), (True, ""))
        self.assertTrue(1 <= time.monotonic() - began < 20)

    def test_an_authority_without_key_usage_works_with_the_defaults_of_python_3_13(self):
        new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1"
        server = "-subj /CN=server -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:false"
        server += " -CA ca -CAkey ca.key -keyout key -out crt"
        script = f"{new} -subj /CN=ca -keyout ca.key -out ca && {new} {server}"
        subprocess.run(script, shell=True, cwd=self.folder, check=True, capture_output=True)
        tls, create = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.create_default_context
        tls.load_cert_chain(self.folder / "crt", self.folder / "key")
        accept = self.server.get_request
        self.server.get_request = lambda: (tls.wrap_socket(accept()[0], server_side=True), ("127.0.0.1", 0))

        def strict(**options):
            context = create(**options)
            context.verify_flags |= ssl.VERIFY_X509_STRICT
            return context

        with patch("ssl.create_default_context", strict):
            self.assertEqual(self.send("slack", "https://HOST/", ca=(self.folder / "ca").read_text()), (True, ""))
            self.assertIn("the certificate of the server is not valid", self.send("slack", "https://HOST/")[1])
