"""Inserts a row every 20 ms until its standard input ends. Then prints the start and the length of its longest pause.

The arguments are the addresses at which the primary can be. The client tries all of them at once, so no proxy adds to a
pause. It fails if an acknowledged row is missing at the end.
"""

import itertools
import socket
import sys
import threading
import time

import psycopg2

INSERT_INTERVAL = 0.02
RETRY_INTERVAL = 0.05
# A session ends after two seconds if the server's host does not respond.
SETTINGS = (
    "user=postgres sslmode=disable target_session_attrs=read-write connect_timeout=2 tcp_user_timeout=2000 "
    "keepalives_idle=1 keepalives_interval=1"
)

numbers = itertools.count()
acknowledged: dict[int, float] = {}
is_writing = threading.Lock()
has_ended = threading.Event()


def connect(hosts: list[str]) -> psycopg2.extensions.cursor:
    connection = psycopg2.connect(SETTINGS, host=",".join(hosts))
    connection.autocommit = True
    return connection.cursor()


def write(host: str) -> None:
    # TCP itself would repeat a lost SYN only after a second.
    socket.create_connection((host, 5432), timeout=RETRY_INTERVAL).close()
    session = connect([host])
    with is_writing:
        while not has_ended.is_set():
            number = next(numbers)
            session.execute("INSERT INTO rows VALUES (%s)", [number])
            acknowledged[number] = time.time()
            time.sleep(INSERT_INTERVAL)


def keep_writing(host: str) -> None:
    while not has_ended.wait(RETRY_INTERVAL):
        if not is_writing.locked():
            try:
                write(host)
            except (OSError, psycopg2.Error):
                pass


def main(hosts: list[str]) -> None:
    connect(hosts).execute("DROP TABLE IF EXISTS rows; CREATE TABLE rows (n bigint PRIMARY KEY)")
    threads = [threading.Thread(target=keep_writing, args=[host]) for host in hosts]
    for thread in threads:
        thread.start()
    sys.stdin.read()
    has_ended.set()
    for thread in threads:
        thread.join()
    times = [*acknowledged.values(), time.time()]

    session = connect(hosts)
    session.execute("SELECT n FROM rows")
    if lost := acknowledged.keys() - {number for (number,) in session}:
        sys.exit(f"{len(lost)} acknowledged rows are lost")
    length, start = max((end - start, start) for start, end in itertools.pairwise(times))
    print(f"{start:.3f} {length:.3f}")


main(sys.argv[1:])
