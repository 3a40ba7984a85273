"""POST /STORE/ID stores an ID, and GET /STORE lists them. The store `files` never syncs."""
import os
import queue
import sqlite3
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg
import pymysql

CONNECT = {
    "postgres": lambda: psycopg.connect("host=postgres user=ledger password=ledger", autocommit=True),
    "mariadb": lambda: pymysql.connect(
        host="mariadb", user="ledger", password="ledger", database="ledger", autocommit=True
    ),
    "sqlite": lambda: sqlite3.connect("/data/ledger.db", isolation_level=None, check_same_thread=False),
}
POOLS = {store: queue.LifoQueue() for store in CONNECT}
for store, pool in POOLS.items():
    for _ in range(1 if store == "sqlite" else 8):
        pool.put(None)
os.makedirs("/data/files", exist_ok=True)


def execute(store, statement):
    connection, usable = POOLS[store].get(), None
    try:
        if connection is None:
            connection = CONNECT[store]()
            connection.cursor().execute("CREATE TABLE IF NOT EXISTS entries (id BIGINT)")
        cursor = connection.cursor()
        cursor.execute(statement)
        rows = [str(row[0]) for row in cursor.fetchall()] if cursor.description else []
        usable = connection
        return rows
    finally:
        POOLS[store].put(usable)


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def respond(self, lines):
        body = "\n".join(lines).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        store = self.path[1:]
        if store == "files":
            self.respond(name for name in os.listdir("/data/files") if os.path.getsize(f"/data/files/{name}"))
        else:
            self.respond(execute(store, "SELECT id FROM entries") if store in CONNECT else ["ok"])

    def do_POST(self):
        _, store, number = self.path.split("/")
        if store == "files":
            with open(f"/data/files/{int(number)}", "w") as file:
                file.write(number * 1000)
        else:
            execute(store, f"INSERT INTO entries VALUES ({int(number)})")
        self.respond([])

    def log_message(self, *_):
        pass


ThreadingHTTPServer.request_queue_size = 512
ThreadingHTTPServer(("", 8000), Handler).serve_forever()
