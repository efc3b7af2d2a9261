import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.Revoker;
import org.apache.curator.retry.RetryOneTime;

/** Holds a mutex until it is revoked. After an input line, asks the next holder to release it. Arguments: servers, path. */
public final class CuratorRevocation {
    public static void main(String[] args) throws Exception {
        try (CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], 10_000, 10_000, new RetryOneTime(500))) {
            client.start();
            InterProcessMutex mutex = new InterProcessMutex(client, args[1]);
            CountDownLatch asked = new CountDownLatch(1);
            mutex.makeRevocable(ignored -> asked.countDown());
            mutex.acquire();
            tell("acquired");
            asked.await();
            tell("asked");
            mutex.release();
            System.in.read();
            for (String node : mutex.getParticipantNodes()) {
                Revoker.attemptRevoke(client, node);
            }
            tell("done");
        }
        System.exit(0);
    }

    private static void tell(String line) {
        System.out.println("> " + line);
        System.out.flush();
    }
}
