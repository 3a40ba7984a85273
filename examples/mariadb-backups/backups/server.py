"""Runs a MariaDB server that is reachable only from inside this container."""

import shutil
import subprocess
import time
from pathlib import Path

import pymysql

COPIES = Path("/copies")
WHOLE = COPIES / "whole"
# The replica's binary logs, stored next to its data. Each file continues the previous one.
CHANGES = COPIES / "changes"


class Server:
    def __init__(self, data: Path, *options: str) -> None:
        self.socket = Path("/run/mysqld") / f"{data.name}.sock"
        self.socket.parent.mkdir(exist_ok=True)
        shutil.chown(self.socket.parent, "mysql")
        own = [f"--datadir={data}", f"--socket={self.socket}", f"--pid-file={self.socket}.pid", "--skip-networking"]
        self.process = subprocess.Popen(["mariadbd", "--no-defaults", "--user=mysql", *own, *options])
        while not self.answers():
            if self.process.poll() is not None:
                raise SystemExit(f"Cannot start MariaDB on {data}: it exited with status {self.process.returncode}.")
            time.sleep(0.2)

    def answers(self) -> bool:
        ping = ["mariadb-admin", f"--socket={self.socket}", "--silent", "ping"]
        return subprocess.run(ping, capture_output=True).returncode == 0

    def client(self, *options: str) -> list[str]:
        return ["mariadb", "--no-defaults", f"--socket={self.socket}", "--binary-mode", *options]

    def query(self, sql: str, *values: object) -> dict[str, object]:
        with pymysql.connect(unix_socket=str(self.socket), user="root", cursorclass=pymysql.cursors.DictCursor) as here:
            with here.cursor() as cursor:
                cursor.execute(sql, values)
                return cursor.fetchone() or {}

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()


def number(change: Path) -> int:
    return int(change.suffix[1:])


def changes() -> list[Path]:
    return sorted(CHANGES.glob("changes.[0-9]*[0-9]"), key=number)
