"""blocks.py FILE COUNT: writes so many blocks of 4 KiB to random places, and syncs each. The count fixes the places."""

import mmap
import os
import random
import sys

BLOCK = 4096


def main(path: str, count: int) -> None:
    file, block = os.open(path, os.O_WRONLY | os.O_DIRECT | os.O_DSYNC), mmap.mmap(-1, BLOCK)
    places, blocks = random.Random(count), os.fstat(file).st_size // BLOCK
    for _ in range(count):
        block[:] = os.urandom(BLOCK)
        os.pwrite(file, block, places.randrange(blocks) * BLOCK)


main(sys.argv[1], int(sys.argv[2]))
