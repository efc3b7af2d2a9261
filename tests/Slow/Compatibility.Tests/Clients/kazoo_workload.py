"""Contends for kazoo recipes until it reads an input line. Usage: kazoo_workload.py <servers> <checker port> <name>."""
import socket
import sys
import threading
import time

from kazoo.client import KazooClient
from kazoo.recipe.lock import Lock, WriteLock


class CuratorLock(Lock):
    _NODE_NAME = "lock-"
    _EXCLUDE_NAMES = ["lock-"]


class CuratorReadLock(Lock):
    _NODE_NAME = "__READ__"

    # If only writers are listed, a kazoo 2.8 reader also waits for writers queued after it, and deadlocks (kazoo issue 649).
    _EXCLUDE_NAMES = ["__WRIT__", "__READ__"]


class CuratorWriteLock(Lock):
    _NODE_NAME = "__WRIT__"
    _EXCLUDE_NAMES = ["__WRIT__", "__READ__"]


over = threading.Event()


class Referee:
    """One worker's connection to the mutual exclusion checker."""

    def __init__(self, section):
        connection = socket.create_connection(("127.0.0.1", int(sys.argv[2])))
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.stream = connection.makefile("rw")
        self.tell(sys.argv[3] + " " + section)

    def tell(self, line):
        self.stream.write(line + "\n")
        self.stream.flush()

    def ask(self, line):
        self.tell(line)
        self.stream.readline()


def visit(section, mode, lock):
    """Repeatedly acquires the lock, reports to the checker, and releases the lock."""
    referee = Referee(section)
    while not over.is_set():
        with lock:
            referee.ask("enter " + mode)
            time.sleep(0.001)
            referee.ask("leave")


def work(section, turn):
    """Repeatedly runs an operation, and reports its start and completion to the checker."""
    referee = Referee(section)
    while not over.is_set():
        referee.ask("enter shared")
        turn()
        referee.ask("leave")
        time.sleep(0.001)


# The counter doubles its backoff after each version conflict. Without max_delay, the backoff soon reaches minutes.
client = KazooClient(hosts=sys.argv[1], timeout=20, command_retry=dict(max_tries=-1, max_delay=1.0))
client.start()
print("> session %d" % client.client_id[0], flush=True)
workers = [
    threading.Thread(target=visit, args=args)
    for args in [
        ("lock", "exclusive", CuratorLock(client, "/crowd/lock", "kazoo")),
        ("rw", "exclusive", CuratorWriteLock(client, "/crowd/rw", "kazoo")),
        ("rw", "shared", CuratorReadLock(client, "/crowd/rw", "kazoo")),
        # Locks with kazoo's naming. ReadLock is left out, because up to kazoo 2.8 it deadlocks with a writer queued after it.
        ("stock", "exclusive", Lock(client, "/crowd/stock", "kazoo")),
        ("stock", "exclusive", WriteLock(client, "/crowd/stock", "kazoo")),
    ]
] + [
    threading.Thread(target=work, args=args)
    for args in [
        ("count", lambda: client.Counter("/crowd/count", support_curator=True) + 1),
        ("gate", lambda: client.Barrier("/crowd/gate").wait()),
    ]
]
for worker in workers:
    worker.start()
sys.stdin.readline()
over.set()
for worker in workers:
    worker.join()
client.stop()
print("> over", flush=True)
