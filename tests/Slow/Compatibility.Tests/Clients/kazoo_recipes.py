"""Runs kazoo recipes on request. Usage: kazoo_recipes.py <servers> <session timeout in seconds>. Each input line has
a number and a command. When the command completes, its result is printed with the same number."""
import sys
import threading

import security
from kazoo.client import KazooClient
from kazoo.recipe.lock import Lock

meetings = {}
taken = {}
reused = {}


class CuratorLock(Lock):
    _NODE_NAME = "lock-"
    _EXCLUDE_NAMES = ["lock-"]


def tell(line):
    sys.stdout.write("> " + line + "\n")
    sys.stdout.flush()


def run(command, path, words):
    if command == "count-add":
        counter = client.Counter(path, support_curator=True)
        for _ in range(int(words[0])):
            counter += 1
        return counter.value
    if command == "barrier-set":
        client.Barrier(path).create()
        return "set"
    if command == "barrier-remove":
        return "removed" if client.Barrier(path).remove() else "absent"
    if command == "barrier-wait":
        return "through" if client.Barrier(path).wait() else "closed"
    if command == "meeting-enter":
        meetings[path] = client.DoubleBarrier(path, int(words[0]))
        meetings[path].enter()
        return "entered" if meetings[path].participating else "failed"
    if command == "meeting-leave":
        meetings.pop(path).leave()
        return "left"
    if command == "session":
        return client.client_id[0]
    if command == "lock-try":
        return client.Lock(path).acquire(blocking=False)
    if command == "mutex-take":
        taken[path] = CuratorLock(client, path)
        taken[path].acquire()
        return "taken"
    if command == "mutex-try-again":
        return reused.setdefault(path, CuratorLock(client, path)).acquire(blocking=False)
    if command == "mutex-give":
        return "given" if taken.pop(path).release() else "lost"
    if command == "children":
        return len(client.retry(client.get_children, path))
    if command == "patient-lock-try":
        return client.Lock(path, extra_lock_patterns=["lock-"]).acquire(blocking=False)
    if command == "read-among":
        client.ReadLock(path).acquire()
        return len(client.get_children(path))
    if command == "semaphore-try":
        return client.Semaphore(path, max_leases=1).acquire(blocking=False)
    if command == "count-look":
        return client.Counter(path, support_curator=True).value
    if command == "text-add":
        return (client.Counter(path) + int(words[0])).value
    if command == "party-join":
        client.Party(path, "kazoo").join()
        return " ".join(client.Party(path))
    if command == "election-run":
        client.Election(path, "kazoo").run(lambda: None)
        return "led"
    if command == "queue-put":
        return client.Queue(path).put(words[0].encode())
    raise ValueError(command)


def answer(number, command, path, *words):
    try:
        tell("%s %s" % (number, run(command, path, words)))
    except Exception as error:
        tell("%s %r" % (number, error))


client = KazooClient(hosts=sys.argv[1], timeout=float(sys.argv[2]), **security.tls)
client.start()
tell("ready")
for line in iter(sys.stdin.readline, ""):
    threading.Thread(target=answer, args=line.split(), daemon=True).start()
client.stop()
