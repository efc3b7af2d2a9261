import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.zookeeper.server.auth.KerberosName;

/** Maps each principal in the second file with each rule in the first, and writes one line per pair to the third. */
public class KerberosNames {
    public static void main(String[] args) throws Exception {
        List<String> principals = Files.readAllLines(Path.of(args[1]));
        StringBuilder results = new StringBuilder();
        for (String rule : Files.readAllLines(Path.of(args[0]))) {
            System.setProperty("zookeeper.security.auth_to_local", rule);
            for (String principal : principals) {
                results.append(map(principal)).append('\n');
            }
        }
        Files.writeString(Path.of(args[2]), results);
    }

    private static String map(String principal) {
        try {
            KerberosName.setConfiguration();
            String name = new KerberosName(principal).getShortName();
            return name.isEmpty() ? principal : name;
        } catch (KerberosName.NoMatchingRule unmapped) {
            return principal;
        } catch (Exception invalid) {
            return "failed: " + invalid.getClass().getSimpleName();
        }
    }
}
