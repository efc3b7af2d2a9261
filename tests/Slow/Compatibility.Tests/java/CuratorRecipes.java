import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.atomic.AtomicValue;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedBarrier;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.framework.recipes.locks.Lease;
import org.apache.curator.framework.recipes.nodes.GroupMember;
import org.apache.curator.framework.recipes.nodes.PersistentTtlNode;
import org.apache.curator.framework.recipes.queue.QueueBuilder;
import org.apache.curator.framework.recipes.queue.QueueConsumer;
import org.apache.curator.framework.recipes.queue.QueueSerializer;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.framework.recipes.shared.SharedCount;
import org.apache.curator.framework.recipes.shared.SharedValue;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.recipes.lock.WriteLock;

/**
 * Runs Curator recipes on request. Each input line has a number and a command. When the command completes, its result is printed with
 * the same number. Arguments: servers, session timeout in seconds.
 */
public final class CuratorRecipes {
    private static final Map<String, DistributedDoubleBarrier> MEETINGS = new ConcurrentHashMap<>();
    private static final Map<String, GroupMember> MEMBERS = new ConcurrentHashMap<>();
    private static final Map<String, Collection<Lease>> LEASES = new ConcurrentHashMap<>();
    private static final Map<String, PersistentTtlNode> KEPT = new ConcurrentHashMap<>();
    private static final Map<String, Callable<String>> TAKEN = new ConcurrentHashMap<>();

    private static final QueueSerializer<String> TEXT = new QueueSerializer<>() {
        @Override
        public byte[] serialize(String item) {
            return item.getBytes(StandardCharsets.UTF_8);
        }

        @Override
        public String deserialize(byte[] bytes) {
            return new String(bytes, StandardCharsets.UTF_8);
        }
    };

    public static void main(String[] args) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        int session = Integer.parseInt(args[1]) * 1000;
        try (CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], session, 10_000, new RetryNTimes(60, 500))) {
            client.start();
            client.blockUntilConnected();
            tell("ready");
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                String[] words = line.split(" ");
                Thread thread = new Thread(() -> answer(client, words));
                thread.setDaemon(true);
                thread.start();
            }
        }
        System.exit(0);
    }

    private static void answer(CuratorFramework client, String[] words) {
        try {
            tell(words[0] + " " + run(client, words[1], words[2], words));
        } catch (Exception e) {
            tell(words[0] + " " + e);
        }
    }

    private static Object run(CuratorFramework client, String command, String path, String[] words) throws Exception {
        switch (command) {
            case "count-add":
                try (SharedCount count = new SharedCount(client, path, 0)) {
                    count.start();
                    for (int i = 0; i < Integer.parseInt(words[3]); i++) {
                        while (!count.trySetCount(count.getVersionedValue(), count.getCount() + 1)) {
                            Thread.onSpinWait();
                        }
                    }
                    return count.getCount();
                }
            case "value-set":
                try (SharedValue value = new SharedValue(client, path, new byte[0])) {
                    value.start();
                    String before = new String(value.getValue(), StandardCharsets.UTF_8);
                    value.setValue(words[3].getBytes(StandardCharsets.UTF_8));
                    return before;
                }
            case "long-add":
                DistributedAtomicLong number = new DistributedAtomicLong(client, path, new RetryNTimes(1000, 1));
                AtomicValue<Long> result = number.get();
                for (int i = 0; i < Integer.parseInt(words[3]); i++) {
                    result = number.add(1L);
                    if (!result.succeeded()) {
                        throw new IllegalStateException("not added");
                    }
                }
                return result.postValue();
            case "leases-take":
                Collection<Lease> leases = new InterProcessSemaphoreV2(client, path, Integer.parseInt(words[3]))
                    .acquire(Integer.parseInt(words[4]), Long.parseLong(words[5]), TimeUnit.MILLISECONDS);
                if (leases == null) {
                    return 0;
                }
                LEASES.put(path, leases);
                return leases.size();
            case "leases-return":
                for (Lease lease : LEASES.remove(path)) {
                    lease.close();
                }
                return "returned";
            case "ttl-keep":
                PersistentTtlNode kept =
                    new PersistentTtlNode(client, path, Long.parseLong(words[4]), words[3].getBytes(StandardCharsets.UTF_8));
                KEPT.put(path, kept);
                kept.start();
                return kept.waitForInitialCreate(1, TimeUnit.MINUTES);
            case "ttl-leave":
                KEPT.remove(path).close();
                return "left";
            case "barrier-set":
                new DistributedBarrier(client, path).setBarrier();
                return "set";
            case "barrier-remove":
                new DistributedBarrier(client, path).removeBarrier();
                return "removed";
            case "barrier-wait":
                new DistributedBarrier(client, path).waitOnBarrier();
                return "through";
            case "meeting-enter":
                MEETINGS.put(path, new DistributedDoubleBarrier(client, path, Integer.parseInt(words[3])));
                MEETINGS.get(path).enter();
                return "entered";
            case "meeting-leave":
                MEETINGS.remove(path).leave();
                return "left";
            case "session":
                return client.getZookeeperClient().getZooKeeper().getSessionId();
            case "mutex-try":
                return new InterProcessMutex(client, path).acquire(0, TimeUnit.SECONDS);
            case "mutex-take":
                InterProcessMutex mutex = new InterProcessMutex(client, path);
                ExecutorService holder = Executors.newSingleThreadExecutor();
                holder.submit(() -> {
                    mutex.acquire();
                    return true;
                }).get();

                // Only the thread that acquired the mutex may release it.
                TAKEN.put(path, () -> holder.submit(() -> {
                    mutex.release();
                    return "given";
                }).get());
                return "taken";
            case "mutex-give":
                return TAKEN.remove(path).call();
            case "children":
                return client.getChildren().forPath(path).size();
            case "write-lock-try":
                return new WriteLock(client.getZookeeperClient().getZooKeeper(), path, null).lock();
            case "write-then-read":
                InterProcessReadWriteLock lock = new InterProcessReadWriteLock(client, path);
                lock.writeLock().acquire();
                tell("- writes");
                while (client.getChildren().forPath(path).size() < 2) {
                    Thread.sleep(5);
                }
                lock.readLock().acquire();
                lock.writeLock().release();
                return "reads";
            case "group-join":
                MEMBERS.put(path, new GroupMember(client, path, words[3], words[4].getBytes(StandardCharsets.UTF_8)));
                MEMBERS.get(path).start();
                return "joined";
            case "group-list":
                StringBuilder members = new StringBuilder();
                new TreeMap<>(MEMBERS.get(path).getCurrentMembers()).forEach(
                    (id, data) -> members.append(id).append('=').append(new String(data, StandardCharsets.UTF_8)).append(';'));
                return members;
            case "group-leave":
                MEMBERS.remove(path).close();
                return "left";
            default:
                return queue(client, command, path, words);
        }
    }

    private static Object queue(CuratorFramework client, String command, String path, String[] words) throws Exception {
        QueueBuilder<String> builder = QueueBuilder.builder(client, command.startsWith("queue-take") ? new Teller(words[0]) : null, TEXT, path);
        switch (command) {
            case "queue-take":
                builder.lockPath(words[3]).buildQueue().start();
                return "started";
            case "queue-take-unlocked":
                builder.buildQueue().start();
                return "started";
            case "queue-put":
                try (var queue = builder.buildQueue()) {
                    queue.start();
                    queue.put(words[3]);
                    return queue.flushPuts(10, TimeUnit.SECONDS);
                }
            case "priority-put":
                try (var queue = builder.buildPriorityQueue(0)) {
                    queue.start();
                    queue.put(words[3], Integer.parseInt(words[4]));
                    return queue.flushPuts(10, TimeUnit.SECONDS);
                }
            case "delay-put":
                try (var queue = builder.buildDelayQueue()) {
                    queue.start();
                    queue.put(words[3], Long.parseLong(words[4]));
                    return queue.flushPuts(10, TimeUnit.SECONDS);
                }
            case "id-put":
                try (var queue = builder.buildIdQueue()) {
                    queue.start();
                    queue.put(words[3], words[4]);
                    return queue.flushPuts(10, TimeUnit.SECONDS);
                }
            case "simple-put":
                return new SimpleDistributedQueue(client, path).offer(words[3].getBytes(StandardCharsets.UTF_8));
            case "simple-take":
                return new String(new SimpleDistributedQueue(client, path).take(), StandardCharsets.UTF_8);
            default:
                throw new IllegalArgumentException(command);
        }
    }

    private static synchronized void tell(String line) {
        System.out.println("> " + line);
        System.out.flush();
    }

    /** Prints each consumed item. */
    private record Teller(String number) implements QueueConsumer<String> {
        @Override
        public void consumeMessage(String message) {
            tell(number + " took " + message);
        }

        @Override
        public void stateChanged(CuratorFramework client, ConnectionState newState) {
            // The server stays up during these tests.
        }
    }
}
