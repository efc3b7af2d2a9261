import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.URL;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.ExponentialBackoffRetry;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;
import org.apache.curator.x.discovery.ServiceProvider;

/** The endpoints of SdkApplication.cs, written with Curator. The arguments are the connection string, the role and the HTTP port. */
public final class CuratorApplication {
    private interface Endpoint {
        Object respond(String[] path) throws Exception;
    }

    public static void main(String[] args) throws Exception {
        start(args[0], args[1], Integer.parseInt(args[2]));
    }

    private static String start(String servers, String role, int requestedPort) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.builder()
            .connectString(servers).sessionTimeoutMs(20_000).retryPolicy(new ExponentialBackoffRetry(1000, 3)).build();
        client.start();
        client.blockUntilConnected();
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", requestedPort), 512);
        int port = server.getAddress().getPort();
        map(server, "/port", path -> port);
        map(server, "/instances", path -> start(servers, path[2], 0));
        map(server, "/require", path -> lock(client, path[2], 1, 0));
        map(server, "/lock", path -> lock(client, path[2], Integer.MAX_VALUE, Integer.parseInt(path[3])));
        map(server, "/member", path -> {
            client.checkExists().forPath("/");
            return client.getZookeeperClient().getZooKeeper().toString().replaceAll(".*remoteserver:\\S*:(\\d+).*", "$1");
        });
        if (role.equals("service")) {
            discovery(client).registerService(ServiceInstance.<Void>builder().name("stock").address("127.0.0.1").port(port).build());
        } else if (role.equals("caller")) {
            ServiceProvider<Void> provider = discovery(client).serviceProviderBuilder().serviceName("stock").build();
            provider.start();
            map(server, "/call", path -> call(provider));
        }
        server.setExecutor(Executors.newCachedThreadPool());
        server.start();
        return "http://127.0.0.1:" + port;
    }

    private static String lock(CuratorFramework client, String id, int waitSeconds, int workMilliseconds) throws Exception {
        InterProcessMutex mutex = new InterProcessMutex(client, "/curator/orders/" + id);
        if (!mutex.acquire(waitSeconds, TimeUnit.SECONDS)) {
            throw new TimeoutException();
        }
        try {
            Thread.sleep(workMilliseconds);
            return "Paid.";
        } finally {
            mutex.release();
        }
    }

    private static ServiceDiscovery<Void> discovery(CuratorFramework client) throws Exception {
        ServiceDiscovery<Void> discovery = ServiceDiscoveryBuilder.builder(Void.class).client(client).basePath("/services").build();
        discovery.start();
        return discovery;
    }

    private static String call(ServiceProvider<Void> provider) throws Exception {
        ServiceInstance<Void> instance = provider.getInstance();
        try (InputStream body = new URL("http", instance.getAddress(), instance.getPort(), "/port").openStream()) {
            return new String(body.readAllBytes());
        } catch (IOException e) {
            provider.noteError(instance);
            throw e;
        }
    }

    private static void map(HttpServer server, String prefix, Endpoint endpoint) {
        server.createContext(prefix, exchange -> {
            try {
                byte[] body = endpoint.respond(exchange.getRequestURI().getPath().split("/")).toString().getBytes();
                exchange.sendResponseHeaders(200, body.length);
                exchange.getResponseBody().write(body);
            } catch (Exception e) {
                e.printStackTrace();
                exchange.sendResponseHeaders(500, -1);
            } finally {
                exchange.close();
            }
        });
    }
}
