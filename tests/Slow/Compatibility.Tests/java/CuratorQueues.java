import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderSelector;
import org.apache.curator.framework.recipes.leader.LeaderSelectorListenerAdapter;
import org.apache.curator.framework.recipes.locks.InterProcessLock;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreV2;
import org.apache.curator.retry.RetryNTimes;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;

/** Holds and waits for each of Curator's locks and elections under /curator, until standard input ends. Usage: servers. */
public final class CuratorQueues {
    private static CuratorFramework client;

    public static void main(String[] args) throws Exception {
        client = CuratorFrameworkFactory.builder().connectString(args[0]).sessionTimeoutMs(60_000).connectionTimeoutMs(60_000)
            .retryPolicy(new RetryNTimes(60, 500)).defaultData("java".getBytes()).build();
        client.start();
        new InterProcessMutex(client, "/curator/mutex").acquire();
        queue(new InterProcessMutex(client, "/curator/mutex"), "/curator/mutex", 2);

        new InterProcessReadWriteLock(client, "/curator/rw").readLock().acquire();
        new InterProcessReadWriteLock(client, "/curator/rw").readLock().acquire();
        queue(new InterProcessReadWriteLock(client, "/curator/rw").writeLock(), "/curator/rw", 3);
        queue(new InterProcessReadWriteLock(client, "/curator/rw").readLock(), "/curator/rw", 4);

        new InterProcessSemaphoreV2(client, "/curator/semaphore", 2).acquire(2);
        queue(() -> new InterProcessSemaphoreV2(client, "/curator/semaphore", 2).acquire(), "/curator/semaphore/leases", 3);
        queue(() -> new InterProcessSemaphoreV2(client, "/curator/semaphore", 2).acquire(), "/curator/semaphore/locks", 2);

        new LeaderLatch(client, "/curator/latch", "first").start();
        await("/curator/latch", 1);
        new LeaderLatch(client, "/curator/latch", "second").start();
        await("/curator/latch", 2);

        LeaderSelector selector = new LeaderSelector(client, "/curator/selector", new LeaderSelectorListenerAdapter() {
            @Override
            public void takeLeadership(CuratorFramework leader) throws InterruptedException {
                Thread.sleep(Long.MAX_VALUE);
            }
        });
        selector.setId("selected");
        selector.start();
        await("/curator/selector", 1);

        ServiceDiscoveryBuilder.builder(String.class).client(client).basePath("/curator/services")
            .thisInstance(ServiceInstance.<String>builder().name("orders").id("i1").address("10.9.8.7").port(8080).build()).build().start();
        System.out.println("> ready");
        System.in.read();
        System.exit(0);
    }

    private static void queue(InterProcessLock lock, String path, int children) throws Exception {
        queue(() -> {
            lock.acquire();
            return null;
        }, path, children);
    }

    private static void queue(Callable<?> acquire, String path, int children) throws Exception {
        new Thread(new FutureTask<>(acquire)).start();
        await(path, children);
    }

    private static void await(String path, int children) throws Exception {
        while (client.checkExists().forPath(path) == null || client.getChildren().forPath(path).size() < children) {
            Thread.sleep(10);
        }
    }
}
