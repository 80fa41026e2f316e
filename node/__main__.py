"""PROGRAM ARGUMENT...: starts a program of the package that is beside this file."""

import sys

from bricklayer_node import start

start(*sys.argv[1:])
