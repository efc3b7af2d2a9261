namespace Coordination.Server.Configuration;

/// <summary>One login module in a section of a JAAS file. Its option values can be passwords, so never put them in a message.</summary>
/// <param name="where">The file and line, for messages.</param>
internal sealed class JaasLoginModule(string section, string name, string where, Dictionary<string, string> options)
{
    private const string DigestModule = "org.apache.zookeeper.server.auth.DigestLoginModule";
    private const string UserPrefix = "user_";
    private const int MaxShown = 80;

    public string Section => section;

    /// <summary>The module's Java class name, shortened so that it is safe to put in a message.</summary>
    public string Name => name.Length <= MaxShown ? name : name[..MaxShown];

    public string Where => where;

    public bool IsDigest => name == DigestModule;

    public bool IsKerberos => name.EndsWith(".Krb5LoginModule", StringComparison.Ordinal);

    public bool HasUsers => options.Keys.Any(static key => key.StartsWith(UserPrefix, StringComparison.Ordinal));

    private Dictionary<string, string> Options => options;

    public string? this[string key] => options.GetValueOrDefault(key);

    /// <summary>Collects the <c>user_NAME="password"</c> options of a section.</summary>
    /// <returns>Passwords by user name.</returns>
    /// <exception cref="ServerConfigurationException">A non-digest module lists no users, or a user name is invalid.</exception>
    public static Dictionary<string, string> DigestUsers(IEnumerable<JaasLoginModule> section)
    {
        Dictionary<string, string> users = new(StringComparer.Ordinal);
        foreach (JaasLoginModule module in section)
        {
            // Apache reads the users of any login module. Kafka deployments often use their PlainLoginModule here.
            if (!module.IsDigest && !module.HasUsers)
            {
                throw new ServerConfigurationException(
                    $"{module.Where}: section {module.Section} uses {module.Name}, which is not supported. Use {DigestModule}");
            }

            foreach ((string key, string password) in module.Options)
            {
                if (!key.StartsWith(UserPrefix, StringComparison.Ordinal))
                    continue;

                string user = key[UserPrefix.Length..];
                if (user.Length == 0 || user.Contains('@', StringComparison.Ordinal))
                    throw new ServerConfigurationException($"{module.Where}: a user name is empty or contains '@'");
                users[user] = password;
            }
        }

        return users;
    }
}
