#!/bin/sh
# bricklayer: renews the certificates of this node. A timer runs it every day.

