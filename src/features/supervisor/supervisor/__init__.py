"""bricklayer: the supervisor restarts programs that hang, and protects daemons from the OOM killer.

The modules of this package are installed as one file, without their imports of each other.
"""

from __future__ import annotations
