import com.sun.management.ThreadMXBean;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.queue.DistributedQueue;
import org.apache.curator.framework.recipes.queue.QueueBuilder;
import org.apache.curator.framework.recipes.queue.QueueConsumer;
import org.apache.curator.framework.recipes.queue.QueueSerializer;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryOneTime;
import org.apache.zookeeper.AsyncCallback;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;

/**
 * The Java client process of the client benchmark. The command "lock|get|queue address count seconds" opens the sessions and prints "ready".
 * An empty line runs the workload and prints its results. A second empty line closes the sessions and prints "closed".
 */
public final class ClientPeer {
    private static final BufferedReader INPUT = new BufferedReader(new InputStreamReader(System.in));
    private static final int VALUE_SIZE = 100;
    private static final String QUEUE = "/bench/curator-queue";

    public static void main(String[] args) throws Exception {
        for (String line = INPUT.readLine(); line != null; line = INPUT.readLine()) {
            String[] order = line.split(" ");
            int count = Integer.parseInt(order[2]);
            long nanoseconds = (long) (Double.parseDouble(order[3]) * 1e9);
            switch (order[0]) {
                case "get" -> get(order[1], count, nanoseconds);
                case "queue", "worker" -> drain(order[1], count);
                default -> lock(order[1], count, nanoseconds);
            }
            tell("closed");
        }
        System.exit(0);
    }

    private static void lock(String address, int contenders, long nanoseconds) throws Exception {
        List<CuratorFramework> clients = new ArrayList<>();
        for (int i = 0; i < contenders; i++) {
            CuratorFramework client = CuratorFrameworkFactory.newClient(address, 20_000, 10_000, new RetryOneTime(500));
            client.start();
            client.blockUntilConnected();
            clients.add(client);
        }
        tell("ready");
        INPUT.readLine();

        long began = System.nanoTime();
        List<Contender> threads = new ArrayList<>();
        for (CuratorFramework client : clients) {
            Contender thread = new Contender(new InterProcessMutex(client, "/bench/curator"), began + nanoseconds);
            thread.start();
            threads.add(thread);
        }
        List<Long> cycles = new ArrayList<>();
        for (Contender thread : threads) {
            thread.join();
            if (thread.failure != null) {
                throw thread.failure;
            }
            cycles.addAll(thread.cycles);
        }
        long elapsed = System.nanoTime() - began;
        long[] sorted = cycles.stream().mapToLong(Long::longValue).toArray();
        Arrays.sort(sorted);
        long p99 = sorted[(int) Math.ceil(0.99 * sorted.length) - 1];
        tell(sorted.length + " " + elapsed + " " + p99 + " 0");
        INPUT.readLine();
        for (CuratorFramework client : clients) {
            client.close();
        }
    }

    private static void get(String address, int inFlight, long nanoseconds) throws Exception {
        CountDownLatch connected = new CountDownLatch(1);
        ZooKeeper client = new ZooKeeper(address, 20_000, event -> {
            if (event.getState() == Watcher.Event.KeeperState.SyncConnected) {
                connected.countDown();
            }
        });
        connected.await();
        try {
            client.create("/client-get", new byte[VALUE_SIZE], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
        } catch (KeeperException.NodeExistsException e) {
            // An earlier command created the znode.
        }
        tell("ready");
        INPUT.readLine();

        long allocated = allocated();
        long began = System.nanoTime();
        Reader reader = new Reader(client, inFlight, began + nanoseconds);
        for (int i = 0; i < inFlight; i++) {
            reader.next();
        }
        reader.over.await();
        long elapsed = System.nanoTime() - began;
        tell(reader.answers.get() + " " + elapsed + " 0 " + (allocated() - allocated));
        INPUT.readLine();
        client.close();
    }

    /** Measures until the consumer has seen one further item, because every item before it has then been deleted. */
    private static void drain(String address, int items) throws Exception {
        try (CuratorFramework client = CuratorFrameworkFactory.newClient(address, 20_000, 10_000, new RetryOneTime(500))) {
            client.start();
            try (DistributedQueue<byte[]> producer = QueueBuilder.builder(client, null, new Bytes(), QUEUE).buildQueue()) {
                producer.start();
                for (int i = 0; i <= items; i++) {
                    producer.put(new byte[VALUE_SIZE]);
                }
                producer.flushPuts(1, TimeUnit.MINUTES);
            }
            tell("ready");
            INPUT.readLine();

            Consumer consumer = new Consumer(new CountDownLatch(items + 1));
            long allocated = allocated();
            long began = System.nanoTime();
            try (DistributedQueue<byte[]> queue = QueueBuilder.builder(client, consumer, new Bytes(), QUEUE).lockPath(QUEUE + "-locks").buildQueue()) {
                queue.start();
                consumer.left().await();
                tell(items + " " + (System.nanoTime() - began) + " 0 " + (allocated() - allocated));
                INPUT.readLine();
                while (!client.getChildren().forPath(QUEUE).isEmpty()) {
                    Thread.onSpinWait();
                }
            }
        }
    }

    private static long allocated() {
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        return Arrays.stream(threads.getThreadAllocatedBytes(threads.getAllThreadIds())).filter(bytes -> bytes > 0).sum();
    }

    private static void tell(String line) {
        System.out.println(line);
        System.out.flush();
    }

    private record Bytes() implements QueueSerializer<byte[]> {
        @Override
        public byte[] serialize(byte[] item) {
            return item;
        }

        @Override
        public byte[] deserialize(byte[] bytes) {
            return bytes;
        }
    }

    private record Consumer(CountDownLatch left) implements QueueConsumer<byte[]> {
        @Override
        public void consumeMessage(byte[] item) {
            left.countDown();
        }

        @Override
        public void stateChanged(CuratorFramework client, ConnectionState state) {
        }
    }

    /** One contender with a session of its own. */
    private static final class Contender extends Thread {
        private final InterProcessMutex mutex;
        private final long until;
        private final List<Long> cycles = new ArrayList<>();
        private Exception failure;

        Contender(InterProcessMutex mutex, long until) {
            this.mutex = mutex;
            this.until = until;
        }

        @Override
        public void run() {
            try {
                long now = System.nanoTime();
                do {
                    long began = now;
                    mutex.acquire();
                    mutex.release();
                    now = System.nanoTime();
                    cycles.add(now - began);
                } while (now < until);
            } catch (Exception e) {
                failure = e;
            }
        }
    }

    /** Each response triggers the next request, until the time is over. */
    private static final class Reader implements AsyncCallback.DataCallback {
        private final ZooKeeper client;
        private final long until;
        private final AtomicLong answers = new AtomicLong();
        private final CountDownLatch over;

        Reader(ZooKeeper client, int inFlight, long until) {
            this.client = client;
            this.until = until;
            this.over = new CountDownLatch(inFlight);
        }

        void next() {
            client.getData("/client-get", false, this, null);
        }

        @Override
        public void processResult(int code, String path, Object context, byte[] data, Stat stat) {
            if (code != 0 || data.length != VALUE_SIZE) {
                System.err.println("A get was answered " + code);
                System.exit(1);
            }
            answers.incrementAndGet();
            if (System.nanoTime() < until) {
                next();
            } else {
                over.countDown();
            }
        }
    }
}
