import java.io.*;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.security.PrivilegedExceptionAction;
import java.util.*;
import java.util.concurrent.*;
import javax.security.auth.Subject;
import javax.security.auth.login.LoginContext;
import javax.security.sasl.*;
import org.apache.zookeeper.*;
import org.apache.zookeeper.client.ZKClientConfig;
import org.apache.zookeeper.data.ClientInfo;

/** Connects to the port in the first argument as several clients, and prints one line with the outcome for each. */
public class KerberosClients {
    static int port;
    static byte[] recordedTicket;

    public static void main(String[] arguments) throws Exception {
        port = Integer.parseInt(arguments[0]);
        for (String section : List.of("Alice", "Broker", "Admin", "Password")) {
            System.out.println(section + ": " + stock(section, "zookeeper"));
        }
        System.out.println("OtherService: " + stock("Alice", "other"));

        LoginContext login = new LoginContext("Alice");
        login.login();
        for (String variant : List.of("Mutual", "Replayed", "Altered")) {
            System.out.println(variant + ": " + Subject.doAs(login.getSubject(), (PrivilegedExceptionAction<String>) () -> manual(variant)));
        }
        System.exit(0);
    }

    /** Connects with Apache's client. The first client creates a znode that no other client can read. */
    static String stock(String section, String service) throws Exception {
        ZKClientConfig config = new ZKClientConfig();
        config.setProperty(ZKClientConfig.LOGIN_CONTEXT_NAME_KEY, section);
        config.setProperty(ZKClientConfig.ZOOKEEPER_SERVER_PRINCIPAL, service + (section.equals("Password") ? "/x" : "/localhost@TEST.LOCAL"));
        CompletableFuture<Boolean> admitted = new CompletableFuture<>();
        ZooKeeper client = new ZooKeeper("127.0.0.1:" + port, 60_000, event -> {
            if (event.getState() != Watcher.Event.KeeperState.SyncConnected) {
                admitted.complete(event.getState() == Watcher.Event.KeeperState.SaslAuthenticated);
            }
        }, config);
        if (!admitted.get(60, TimeUnit.SECONDS)) {
            return "rejected";
        }

        String id = client.whoAmI().stream().filter(info -> info.getAuthScheme().equals("sasl")).map(ClientInfo::getUser).findFirst().get();
        if (client.getChildren("/", false).size() == 1) {
            client.create("/private", new byte[0], ZooDefs.Ids.CREATOR_ALL_ACL, CreateMode.PERSISTENT);
        }
        try {
            client.getData("/private", false, null);
            return id + " can read";
        } catch (KeeperException.NoAuthException denied) {
            return id + " cannot read";
        }
    }

    /** Unlike Apache's client, requests mutual authentication and sends the superuser as the authorization ID. */
    static String manual(String variant) throws Exception {
        SaslClient sasl = Sasl.createSaslClient(
            new String[] {"GSSAPI"}, "admin", "zookeeper", "localhost", Map.of(Sasl.SERVER_AUTH, "true"), null);
        try (Socket socket = new Socket("127.0.0.1", port)) {
            call(socket, ByteBuffer.allocate(44).putInt(0).putLong(0).putInt(60_000).putLong(0).putInt(16));
            byte[] reply = new byte[0];
            while (!sasl.isComplete()) {
                byte[] token = Objects.requireNonNullElse(sasl.evaluateChallenge(reply), new byte[0]);
                if (reply.length == 0) {
                    token = recordedTicket = variant.equals("Replayed") ? recordedTicket : token;
                } else if (sasl.isComplete() && variant.equals("Altered")) {
                    token[token.length - 1] ^= 1;
                }

                ByteBuffer answer = call(socket, ByteBuffer.allocate(12 + token.length).putInt(1).putInt(102).putInt(token.length).put(token));
                if (answer.getInt(12) != 0) {
                    return "rejected" + (reply.length == 0 ? "" : " at the end");
                }
                reply = buffer(answer.position(16));
            }

            ByteBuffer ids = call(socket, ByteBuffer.allocate(8).putInt(2).putInt(107)).position(20);
            Map<String, String> users = new HashMap<>();
            while (ids.hasRemaining()) {
                users.put(new String(buffer(ids)), new String(buffer(ids)));
            }
            return users.get("sasl") + (users.containsKey("super") ? " as superuser" : "");
        }
    }

    static ByteBuffer call(Socket socket, ByteBuffer request) throws IOException {
        socket.getOutputStream().write(ByteBuffer.allocate(4 + request.capacity()).putInt(request.capacity()).put(request.array()).array());
        DataInputStream input = new DataInputStream(socket.getInputStream());
        return ByteBuffer.wrap(input.readNBytes(input.readInt()));
    }

    static byte[] buffer(ByteBuffer source) {
        byte[] bytes = new byte[Math.max(0, source.getInt())];
        source.get(bytes);
        return bytes;
    }
}
