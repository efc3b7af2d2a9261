"""A pytest plugin that runs kazoo's tests against Apache ZooKeeper or Coordination, standalone or as an ensemble.

It keeps kazoo's harness (configuration, super user, JAAS file), replaces the command that starts a server, and waits until the servers
are ready. CONFORMANCE_SIZE sets the number of servers.
"""
import os
import random
import shlex
import socket
import subprocess
import time

from kazoo.testing import common

START_SECONDS = 60
SIZE = int(os.environ.get("CONFORMANCE_SIZE", "1"))


def is_free(port):
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
            return True
        except OSError:
            return False


def free_ports():
    """The start of a free port range below the ephemeral ports. kazoo uses ten consecutive ports per server."""
    while True:
        first = random.randrange(12000, 30000, 10)
        if all(is_free(port) for port in range(first, first + 10 * SIZE)):
            return first


def command(server, config, jaas):
    """The server command line: CONFORMANCE_COMMAND with kazoo's properties and configuration."""
    properties = [
        "-Dfile.encoding=UTF-8",
        "-Dreadonlymode.enabled=true",
        "-Dzookeeper.admin.enableServer=false",
        "-Djava.security.auth.login.config=%s" % jaas,
    ] + list(server.java_system_properties)
    program = shlex.split(os.environ["CONFORMANCE_COMMAND"])
    main = shlex.split(os.environ.get("CONFORMANCE_MAIN", ""))
    return program + properties + main + [config]


def ensemble_entries(server):
    """The configuration that kazoo writes for an ensemble member, optionally with local sessions."""
    if not server.peers:
        return []
    members = sorted((server.server_info,) + tuple(server.peers))
    local = ["localSessionsEnabled=true", "localSessionsUpgradingEnabled=true"] if os.environ.get("CONFORMANCE_LOCAL_SESSIONS") else []
    return local + ["initLimit=4", "syncLimit=2", "peerType=%s" % server.server_info.peer_type] + [
        "server.%s=localhost:%s:%s:%s" % (member.server_id, member.leader_port, member.election_port, member.peer_type)
        for member in members]


def launch(server):
    if server.running:
        return
    data = os.path.join(server.working_path, "data")
    config = os.path.join(server.working_path, "zoo.cfg")
    jaas = os.path.join(server.working_path, "jaas.conf")
    os.makedirs(data, exist_ok=True)
    with open(config, "w") as file:
        entries = ["tickTime=2000", "dataDir=" + data, "clientPort=%d" % server.client_port,
                   "clientPortAddress=127.0.0.1", "maxClientCnxns=0",
                   "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider"]
        entries += list(server.configuration_entries) + ensemble_entries(server)
        file.write("".join(entry + "\n" for entry in entries))
    with open(os.path.join(data, "myid"), "w") as file:
        file.write("%s\n" % server.server_info.server_id)
    with open(jaas, "w") as file:
        file.write(server.jaas_config or "")
    with open(os.path.join(server.working_path, "server.log"), "ab") as log:
        server.process = subprocess.Popen(command(server, config, jaas), stdout=log, stderr=log)
    server._running = True


def wait(server):
    """Waits until the server responds. kazoo only sleeps for two seconds, which may not be enough."""
    deadline = time.monotonic() + START_SECONDS
    while server.process.poll() is None and time.monotonic() < deadline:
        try:
            with socket.create_connection(("127.0.0.1", server.client_port), 5) as asked:
                asked.sendall(b"srvr")
                if b"Mode" in asked.makefile("rb").read():
                    return
        except OSError:
            pass
        time.sleep(0.1)
    with open(os.path.join(server.working_path, "server.log"), errors="replace") as log:
        raise RuntimeError("the server does not serve:\n" + log.read()[-4000:])


def run(server):
    launch(server)
    wait(server)


def start(cluster):
    """Starts all members before waiting for any, because a member without a quorum does not serve."""
    for server in cluster:
        launch(server)
    for server in cluster:
        wait(server)


def pytest_configure(config):
    os.environ["ZOOKEEPER_CLUSTER_SIZE"] = str(SIZE)
    os.environ["ZOOKEEPER_PORT_OFFSET"] = str(free_ports())
    common.ManagedZooKeeper.run = run
    common.ZookeeperCluster.start = start
