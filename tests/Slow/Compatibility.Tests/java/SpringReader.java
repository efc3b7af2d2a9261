import java.net.URI;
import java.util.Map;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.retry.RetryOneTime;
import org.apache.curator.x.discovery.ServiceDiscovery;
import org.apache.curator.x.discovery.ServiceDiscoveryBuilder;
import org.apache.curator.x.discovery.ServiceInstance;
import org.apache.curator.x.discovery.details.JsonInstanceSerializer;

/** Reads a service with the Curator calls that Spring Cloud Zookeeper makes: a serializer for one payload class, and buildUriSpec. */
public final class SpringReader {
    public static final class Payload {
        public Map<String, String> metadata;
    }

    public static void main(String[] args) throws Exception {
        try (CuratorFramework client = CuratorFrameworkFactory.newClient(args[0], 60_000, 60_000, new RetryOneTime(500))) {
            client.start();
            try (ServiceDiscovery<Payload> discovery = ServiceDiscoveryBuilder.builder(Payload.class).client(client).basePath("/services")
                .serializer(new JsonInstanceSerializer<>(Payload.class)).build()) {
                discovery.start();
                for (ServiceInstance<Payload> found : discovery.queryForInstances(args[1])) {
                    URI uri = URI.create(found.buildUriSpec());
                    System.out.println("> " + found.getId() + " " + uri.getScheme() + " " + uri.getHost() + " " + uri.getPort());
                }
            }
        }
    }
}
