import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedBarrier;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderSelector;
import org.apache.curator.framework.recipes.leader.LeaderSelectorListenerAdapter;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.framework.recipes.shared.SharedCount;
import org.apache.curator.framework.recipes.shared.SharedValue;
import org.apache.curator.retry.RetryNTimes;
import org.apache.curator.retry.RetryOneTime;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;

/**
 * Contends for several Curator recipes at once, until it reads an input line. Each holder reports to the mutual exclusion checker and
 * waits for the acknowledgement. Arguments: servers, checker port, process name, number of semaphore leases.
 */
public final class CuratorWorkload {
    private static volatile boolean over;

    /** One iteration: acquire, work and release. */
    private interface Turn {
        void take(Referee referee) throws Exception;
    }

    public static void main(String[] args) throws Exception {
        int leases = Integer.parseInt(args[3]);
        CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], 10_000, 20_000, new RetryOneTime(500));
        client.start();
        client.blockUntilConnected();
        tell("session " + client.getZookeeperClient().getZooKeeper().getSessionId());
        List<Thread> workers = new ArrayList<>();
        InterProcessMutex mutex = new InterProcessMutex(client, "/crowd/lock");
        InterProcessReadWriteLock shared = new InterProcessReadWriteLock(client, "/crowd/rw");
        InterProcessSemaphoreV2 semaphore = new InterProcessSemaphoreV2(client, "/crowd/semaphore", leases);
        workers.add(start(args, "lock", referee -> within(mutex, referee, "exclusive")));
        workers.add(start(args, "rw", referee -> within(shared.writeLock(), referee, "exclusive")));
        workers.add(start(args, "rw", referee -> within(shared.readLock(), referee, "shared")));
        for (int i = 0; i < 2; i++) {
            workers.add(start(args, "semaphore", referee -> {
                Lease lease = semaphore.acquire();
                try {
                    referee.visit("shared");
                } finally {
                    semaphore.returnLease(lease);
                }
            }));
        }
        workers.add(start(args, "latch", referee -> {
            try (LeaderLatch latch = new LeaderLatch(client, "/crowd/latch", args[2])) {
                latch.start();
                latch.await();
                referee.visit("exclusive");
            }
        }));
        SharedCount count = new SharedCount(client, "/crowd/count", 0);
        count.start();
        workers.add(start(args, "count", referee -> referee.work(() -> {
            while (!count.trySetCount(count.getVersionedValue(), count.getCount() + 1)) {
                Thread.onSpinWait();
            }
        })));
        DistributedAtomicLong number = new DistributedAtomicLong(client, "/crowd/long", new RetryNTimes(1000, 1));
        workers.add(start(args, "long", referee -> referee.work(() -> {
            while (!number.increment().succeeded()) {
                Thread.onSpinWait();
            }
        })));
        SharedValue value = new SharedValue(client, "/crowd/value", "0".getBytes(StandardCharsets.UTF_8));
        value.start();
        workers.add(start(args, "value", referee -> referee.work(() -> {
            while (true) {
                var before = value.getVersionedValue();
                int next = Integer.parseInt(new String(before.getValue(), StandardCharsets.UTF_8)) + 1;
                if (value.trySetValue(before, String.valueOf(next).getBytes(StandardCharsets.UTF_8))) {
                    break;
                }
            }
        })));
        workers.add(start(args, "gate", referee -> referee.work(() -> new DistributedBarrier(client, "/crowd/gate").waitOnBarrier())));
        ServiceInstance<String> instance = ServiceInstance.<String>builder().name("crowd").id(args[2]).address("127.0.0.1").port(1).build();
        ServiceDiscovery<String> discovery = ServiceDiscoveryBuilder.builder(String.class).client(client).basePath("/crowd/services")
            .thisInstance(instance).build();
        discovery.start();
        workers.add(start(args, "discovery", referee -> {
            List<String> ids = new ArrayList<>();
            for (ServiceInstance<String> one : discovery.queryForInstances("crowd")) {
                ids.add(one.getId());
            }
            if (ids.contains(args[2]) && ids.stream().anyMatch(id -> id.startsWith("dotnet"))) {
                referee.visit("shared");
            }
            Thread.sleep(5);
        }));
        Referee inSelector = new Referee(args, "selector");
        LeaderSelector selector = new LeaderSelector(client, "/crowd/selector", new LeaderSelectorListenerAdapter() {
            @Override
            public void takeLeadership(CuratorFramework ignored) throws Exception {
                inSelector.visit("exclusive");
            }
        });
        selector.autoRequeue();
        selector.start();

        System.in.read();
        over = true;
        selector.close();
        for (Thread worker : workers) {
            worker.join();
        }
        discovery.close();
        value.close();
        count.close();
        client.close();
        tell("over");
        System.exit(0);
    }

    /** An operation that runs without a lock. */
    private interface Work {
        void run() throws Exception;
    }

    private static void within(InterProcessMutex mutex, Referee referee, String mode) throws Exception {
        mutex.acquire();
        try {
            referee.visit(mode);
        } finally {
            mutex.release();
        }
    }

    private static Thread start(String[] args, String section, Turn turn) {
        Thread worker = new Thread(() -> {
            try {
                Referee referee = new Referee(args, section);
                while (!over) {
                    turn.take(referee);
                }
            } catch (Exception e) {
                e.printStackTrace();
                System.exit(1);
            }
        });
        worker.start();
        return worker;
    }

    private static synchronized void tell(String line) {
        System.out.println("> " + line);
        System.out.flush();
    }

    /** One worker's connection to the mutual exclusion checker. */
    private static final class Referee {
        private final PrintStream out;
        private final BufferedReader in;

        Referee(String[] args, String section) throws IOException {
            Socket socket = new Socket(InetAddress.getLoopbackAddress(), Integer.parseInt(args[1]));
            socket.setTcpNoDelay(true);
            out = new PrintStream(socket.getOutputStream(), true);
            in = new BufferedReader(new InputStreamReader(socket.getInputStream()));
            out.println(args[2] + " " + section);
        }

        /** Runs an operation, and reports its start and completion. */
        void work(Work work) throws Exception {
            out.println("enter shared");
            in.readLine();
            work.run();
            out.println("leave");
            in.readLine();

            // Leave time for other clients: these recipes are not fair, and kazoo's counter backs off longer after each conflict.
            Thread.sleep(20);
        }

        void visit(String mode) throws Exception {
            out.println("enter " + mode);
            in.readLine();
            try {
                Thread.sleep(1);
            } finally {
                // Closing a LeaderSelector interrupts the leader's thread, which keeps leadership until its callback returns.
                out.println("leave");
                in.readLine();
            }
        }
    }
}
