"""Sends one message to a channel, and explains a failure without its secrets."""

from __future__ import annotations

import base64
import http.client
import smtplib
import ssl
from collections.abc import Mapping
from contextlib import closing, suppress
from email.message import EmailMessage
from email.utils import formatdate
from pathlib import Path
from typing import NamedTuple

from ..commands import one_line
from ..files import read_json
from .connections import MailServer, tls_context
from .ledger import Message
from .payloads import header_text
from .webhooks import RefusalError, post


def smtp_reply(code: int, reply: bytes | str) -> str:
    return f"SMTP {code} {reply if isinstance(reply, str) else reply.decode(errors='replace')}"


def refusal(recipients: Mapping[str, tuple[int, bytes]]) -> str:
    return f"the server refuses {', '.join(recipients)}: {smtp_reply(*next(iter(recipients.values())))}"


class Receipt(NamedTuple):
    is_delivered: bool
    # What has failed. A mail can be delivered to only some of its recipients.
    reason: str
    # Whether the server has read the message, and may accept another one.
    is_refused: bool = False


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

    def send(self, message: Message) -> Receipt:
        is_refused = False
        try:
            is_done, reason = True, self.mail(message) if self.settings["kind"] == "mail" else self.post(message)
        except smtplib.SMTPResponseException as error:
            is_done, is_refused = False, isinstance(error, smtplib.SMTPDataError)
            reason = smtp_reply(error.smtp_code, error.smtp_error)
        except smtplib.SMTPRecipientsRefused as error:
            is_done, reason = False, refusal(error.recipients)
        except ssl.SSLCertVerificationError as error:
            is_done, reason = False, f"the certificate of the server is not valid: {error.verify_message}"
        except OSError as error:
            is_done, reason = False, str(error) or type(error).__name__
            is_refused = isinstance(error, RefusalError)
        except (ValueError, http.client.HTTPException):
            # Their messages can quote the URL.
            is_done, reason = False, "the address is not valid, or the server uses another protocol"
        for secret in filter(None, self.secrets):
            reason = reason.replace(secret, "***")
        return Receipt(is_done, one_line(reason), is_refused)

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
        with closing(MailServer(host, port, tls_context(settings["ca"]) if mode == "tls" else None)) as server:
            if mode == "starttls":
                server.starttls(context=tls_context(settings["ca"]))
            if settings["user"]:
                server.login(settings["user"], self.secret("password"))
            refused = server.send_message(mail, settings["from"], settings["to"])
            # The mail is delivered, so the reply no longer matters.
            with suppress(OSError):
                server.putcmd("quit")
        return refusal(refused) if refused else ""

    def post(self, message: Message) -> str:
        settings = self.settings
        # A channel that the spec omits can still have the settings that an earlier release has stored.
        has_token = settings.get("hasToken") or "token" in settings.get("secrets", ())
        address = settings["server"] if settings["kind"] == "telegram" else self.secret("url").strip()
        post(settings, message, address, self.secret("token").strip() if has_token else "")
        return ""
