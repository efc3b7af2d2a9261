"""Contends for a Coordination lock with a kazoo lock. Usage: kazoo_lock.py <servers> <path> <kind>."""
import sys

import security
from kazoo.client import KazooClient
from kazoo.recipe.lock import Lock, ReadLock, WriteLock


class CuratorLock(Lock):
    _NODE_NAME = "lock-"
    _EXCLUDE_NAMES = ["lock-"]


class CuratorReadLock(Lock):
    _NODE_NAME = "__READ__"
    _EXCLUDE_NAMES = ["__WRIT__"]


class CuratorWriteLock(Lock):
    _NODE_NAME = "__WRIT__"
    _EXCLUDE_NAMES = ["__WRIT__", "__READ__"]


KINDS = {
    "curator-lock": CuratorLock,
    "curator-read": CuratorReadLock,
    "curator-write": CuratorWriteLock,
    "lock": Lock,
    "read": ReadLock,
    "write": WriteLock,
    # Uses kazoo's znode naming, but also waits for znodes with Curator's naming.
    "patient-lock": lambda client, path, name: Lock(client, path, name, extra_lock_patterns=["lock-"]),
}


def tell(line):
    print("> " + line, flush=True)


client = KazooClient(hosts=sys.argv[1], **security.tls)
client.start()
lock = KINDS[sys.argv[3]](client, sys.argv[2], "kazoo")
at_once = lock.acquire(blocking=False)
tell("at-once " + str(at_once).lower())
if not at_once:
    lock.acquire()
    tell("acquired")
sys.stdin.readline()
lock.release()
tell("released")
client.stop()
