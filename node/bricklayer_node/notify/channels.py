"""Sends one message by SMTP or HTTP."""

from __future__ import annotations

import base64
import html
import http.client
import json
import re
import smtplib
import ssl
from contextlib import closing, suppress
from email.message import EmailMessage
from email.utils import formatdate
from pathlib import Path
from urllib.parse import unquote, urlsplit

from ..commands import one_line
from ..files import read_json
from .ledger import Message

# ntfy turns a longer message into an attachment.
NTFY_BYTES = 4000


def header_text(text: str) -> str:
    """A receiver would decode `=?`, which can hide a line break."""
    return one_line(text).encode("ascii", "replace").decode().replace("=?", "= ?")


class Channel:
    """One file that `settings.rs` has written."""

    def __init__(self, file: Path) -> None:
        self.file, self.name, self.settings = file, file.stem, read_json(file)
        self.is_heartbeat: bool = self.settings.get("kind") == "heartbeat"
        self.secrets: list[str] = []

    def secret(self, name: str) -> str:
        value = self.file.with_suffix(f".{name}").read_text().rstrip("\r\n")
        self.secrets += [value, base64.b64encode(value.encode()).decode()]
        return value

    def send(self, message: Message, blocks_others: bool = False) -> tuple[bool, str]:
        """Returns whether the channel is done with the message, and what has failed."""
        try:
            is_done, reason = True, self.mail(message) if self.settings["kind"] == "mail" else self.post(message)
        except smtplib.SMTPResponseException as error:
            # A spam filter may never accept this text.
            is_done = blocks_others and isinstance(error, smtplib.SMTPDataError) and error.smtp_code >= 500
            reply = error.smtp_error
            reason = f"SMTP {error.smtp_code} {reply if isinstance(reply, str) else reply.decode(errors='replace')}"
        except smtplib.SMTPRecipientsRefused as error:
            is_done, reason = False, f"the server refuses {', '.join(error.recipients)}"
        except ssl.SSLCertVerificationError as error:
            is_done, reason = False, f"the certificate of the server is not valid: {error.verify_message}"
        except OSError as error:
            is_done, reason = False, str(error) or type(error).__name__
        except (ValueError, http.client.HTTPException):
            # Their messages can quote the URL.
            is_done, reason = False, "the address is not valid, or the server uses another protocol"
        for secret in filter(None, self.secrets):
            reason = reason.replace(secret, "***")
        return is_done, one_line(reason)

    def tls(self) -> ssl.SSLContext:
        return ssl.create_default_context(cadata=self.settings["ca"])

    def mail(self, message: Message) -> str:
        settings, mail = self.settings, EmailMessage()
        mail["From"], mail["To"] = settings["from"], ", ".join(settings["to"])
        mail["Subject"], mail["Date"] = header_text(message.title), formatdate()
        # A mailbox can drop the copy that a second node sends.
        mail["Message-ID"] = f"<{message.id}.{self.name}@{settings['from'].partition('@')[2]}>"
        mail["Auto-Submitted"] = "auto-generated"
        mail.set_content(message.body, cte="quoted-printable")
        # Python would fold a long subject before its first word, and encode a long ID.
        mail.policy = mail.policy.clone(max_line_length=998)
        host, port, mode = settings["server"], settings["port"], settings["encryption"]
        server = smtplib.SMTP_SSL(host, port, context=self.tls()) if mode == "tls" else smtplib.SMTP(host, port)
        with closing(server):
            if mode == "starttls":
                server.starttls(context=self.tls())
            if settings["user"]:
                server.login(settings["user"], self.secret("password"))
            refused = server.send_message(mail, settings["from"], settings["to"])
            # The mail is delivered, so the reply no longer matters.
            with suppress(OSError):
                server.putcmd("quit")
        return f"the server refuses {', '.join(refused)}" if refused else ""

    def payload(self, message: Message) -> tuple[bytes | None, dict[str, str]]:
        if self.is_heartbeat:
            return None, {}
        if self.settings["kind"] == "slack":
            text = html.escape(f"{message.title}\n{message.body}", quote=False)
            return json.dumps({"text": text, "mrkdwn": False}).encode(), {"Content-Type": "application/json"}
        return message.body.encode()[:NTFY_BYTES].decode(errors="ignore").encode(), {
            "Content-Type": "text/plain; charset=utf-8",
            "X-Title": header_text(message.title),
            "X-Priority": "high" if message.is_alarm else "default",
        }

    def post(self, message: Message) -> str:
        """Follows no redirect, which could take the token to another host."""
        address = self.secret("url").strip()
        if not re.fullmatch(r"https?://[^/]\S*", address):
            raise OSError("the secret `url` must have a URL that begins with https:// or http://")
        url, (body, headers) = urlsplit(address), self.payload(message)
        login, _, host = url.netloc.rpartition("@")
        if self.settings["hasToken"]:
            headers["Authorization"] = f"Bearer {self.secret('token').strip()}"
        elif login:
            headers["Authorization"] = f"Basic {base64.b64encode(unquote(login).encode()).decode()}"
        has_tls = url.scheme == "https"
        server = http.client.HTTPSConnection(host, context=self.tls()) if has_tls else http.client.HTTPConnection(host)
        with closing(server):
            target = (url.path or "/") + (url.query and f"?{url.query}")
            server.request("POST" if body else "GET", target, body, {"User-Agent": "bricklayer", **headers})
            status = server.getresponse().status
        if status >= 300:
            raise OSError(f"HTTP {status} {http.client.responses.get(status, '')}")
        return ""
