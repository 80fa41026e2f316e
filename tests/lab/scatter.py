"""scatter.py FILE PLACES SECONDS: writes as a large database does, and prints the writes per second.

Eight threads write 4 KiB with direct I/O, each time to a random one of so many places. Each place is in another shard.
"""

import mmap
import os
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor

THREADS, BLOCK, SHARD = 8, 4096, 16 << 20


def scatter(file: int, places: int, end: float) -> int:
    count = 0
    with mmap.mmap(-1, BLOCK) as block:
        while time.monotonic() < end:
            block[:] = os.urandom(BLOCK)
            os.pwrite(file, block, random.randrange(places) * SHARD)
            count += 1
    return count


def main(path: str, places: int, seconds: float) -> None:
    file, began = os.open(path, os.O_RDWR | os.O_DIRECT), time.monotonic()
    with ThreadPoolExecutor(THREADS) as pool:
        counts = [pool.submit(scatter, file, places, began + seconds) for _ in range(THREADS)]
    print(round(sum(it.result() for it in counts) / (time.monotonic() - began)))


main(sys.argv[1], int(sys.argv[2]), float(sys.argv[3]))
