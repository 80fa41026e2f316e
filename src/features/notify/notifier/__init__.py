#!/usr/bin/python3 -Iu
"""bricklayer: reports the incidents of the cluster. It is installed on the nodes, and systemd starts it."""

from __future__ import annotations
