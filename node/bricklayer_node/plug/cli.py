"""`plug prepare` proves which plug powers this node. `plug fence` is the fence agent."""

from __future__ import annotations

import sys

from ..commands import one_line
from . import agent, proof
from .connection import PlugError
from .records import read_settings


def main(*arguments: str) -> int:
    try:
        if arguments == ("prepare",):
            proof.prepare(read_settings())
            return 0
        if arguments == ("fence", "-o", "metadata"):
            return agent.run({"action": "metadata"})
        if arguments == ("fence",):
            pairs = (line.strip().partition("=") for line in sys.stdin)
            return agent.run({name: value for name, _, value in pairs})
    except PlugError as error:
        print(one_line(error), file=sys.stderr)
        return 1
    print("usage: plug prepare | plug fence [-o metadata]", file=sys.stderr)
    return 1
