"""Runs one probe in a child. A fork costs much less than a new start of Python."""

from __future__ import annotations

import os
import traceback
from importlib import import_module
from typing import ClassVar

from .probes import Check, probe


class Prober:
    running: ClassVar[list[Prober]] = []

    def __init__(self, check: Check) -> None:
        # Otherwise, each child would load them.
        for module in ("encodings.idna", *(("http.client", "ssl") if check.kind == "http" else ())):
            import_module(module)
        self.answer: str | None = None
        self.output = os.memfd_create("answer")
        self.pid = os.fork()
        if not self.pid:
            try:
                os.write(self.output, probe(check).encode())
            except Exception:
                traceback.print_exc()
            finally:
                os._exit(0)
        self.running.append(self)

    @classmethod
    def collect_answers(cls) -> None:
        for ended in [it for it in cls.running if os.waitpid(it.pid, os.WNOHANG)[0]]:
            cls.running.remove(ended)
            ended.answer = os.pread(ended.output, 4096, 0).decode()
            os.close(ended.output)
