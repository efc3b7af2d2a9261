"""Holds and waits for each of kazoo's locks under /kazoo, until standard input ends. Usage: kazoo_queues.py <servers>."""
import sys
import threading
import time

from kazoo.client import KazooClient


def queue(action, path, children):
    threading.Thread(target=action, daemon=True).start()
    while not client.exists(path) or len(client.get_children(path)) < children:
        time.sleep(0.01)


client = KazooClient(hosts=sys.argv[1], timeout=60.0)
client.start(timeout=60)
client.Lock("/kazoo/mutex", "a").acquire()
queue(client.Lock("/kazoo/mutex", "b").acquire, "/kazoo/mutex", 2)

client.WriteLock("/kazoo/rw", "writer").acquire()
queue(client.ReadLock("/kazoo/rw", "reader").acquire, "/kazoo/rw", 2)

client.Semaphore("/kazoo/semaphore", "a", max_leases=2).acquire()
client.Semaphore("/kazoo/semaphore", "b", max_leases=2).acquire()
queue(client.Semaphore("/kazoo/semaphore", "c", max_leases=2).acquire, "/kazoo/semaphore-__lock__", 1)

queue(lambda: client.Election("/kazoo/election", "elected").run(threading.Event().wait), "/kazoo/election", 1)
queue(client.DoubleBarrier("/kazoo/barrier", 2).enter, "/kazoo/barrier", 1)
print("> ready", flush=True)
sys.stdin.read()
