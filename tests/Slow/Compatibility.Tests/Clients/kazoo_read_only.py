"""A kazoo client that allows read-only mode. Each step prints its name when it passes. Usage: kazoo_read_only.py <servers>."""

import logging
import sys
import time

from kazoo.client import KazooClient
from kazoo.exceptions import NotReadOnlyCallError
from kazoo.protocol.states import KeeperState

logging.basicConfig(level=logging.CRITICAL)
client = KazooClient(hosts=sys.argv[1], timeout=4.0, read_only=True)
client.start(timeout=180)
assert client.client_state == KeeperState.CONNECTED_RO, client.client_state
assert client.get("/a")[0] == b"data"
assert "a" in client.get_children("/")
for write in (lambda: client.set("/a", b"x"), lambda: client.create("/b", b""), lambda: client.delete("/a"), lambda: client.sync("/a")):
    try:
        write()
    except NotReadOnlyCallError:
        continue
    raise AssertionError("a write was not rejected")
print("read only", flush=True)

deadline = time.monotonic() + 180
while client.client_state != KeeperState.CONNECTED and time.monotonic() < deadline:
    time.sleep(0.1)
assert client.client_state == KeeperState.CONNECTED, client.client_state
client.retry(client.set, "/a", b"written")
client.stop()
client.close()
print("done")
