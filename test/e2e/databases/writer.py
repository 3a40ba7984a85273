"""writer.py ADDRESS FIRST: inserts rows numbered from FIRST until it receives SIGTERM.

Then prints the acknowledged rows and the longest gap between two of them, in milliseconds.
"""

import json
import signal
import sys
import threading
import time
from urllib.parse import urlsplit

THREADS = 4
INTERVAL_SECONDS = 0.02

address, first = sys.argv[1], int(sys.argv[2])
stopping = threading.Event()
acknowledged: list[tuple[float, int]] = []


# The timeouts let a client notice that it was disconnected in the middle of a response.
if address.startswith("postgresql:"):
    import psycopg2 as driver

    def connect():
        return driver.connect(address, connect_timeout=2, tcp_user_timeout=3000)

else:
    import pymysql as driver

    def connect():
        at = urlsplit(address)
        options = {"host": at.hostname, "port": at.port, "user": at.username, "password": at.password}
        return driver.connect(**options, database=at.path[1:], connect_timeout=2, read_timeout=3, write_timeout=3)


def write(number: int) -> None:
    connection = None
    while not stopping.wait(INTERVAL_SECONDS):
        try:
            connection = connection or connect()
            with connection.cursor() as cursor:
                cursor.execute("INSERT INTO numbers VALUES (%s)", [number])
            connection.commit()
            acknowledged.append((time.monotonic(), number))
        except (driver.Error, OSError):
            # The row may or may not be stored, so it is not recorded as acknowledged.
            if connection is not None:
                try:
                    connection.close()
                except driver.Error:
                    pass  # the server has already closed the connection
            connection = None
        number += THREADS


signal.signal(signal.SIGTERM, lambda *_: stopping.set())
threads = [threading.Thread(target=write, args=[first + index]) for index in range(THREADS)]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
times = sorted(when for when, _ in acknowledged)
longest = max((later - earlier for earlier, later in zip(times, times[1:])), default=0)
print(json.dumps({"rows": [number for _, number in acknowledged], "longest": round(longest * 1000)}))
