using Coordination.Server.Configuration;

namespace Coordination.Server;

/// <summary>
/// The settings of SASL DIGEST-MD5 between members. The credentials come from <see cref="ServerSecurityOptions.JaasFile"/>, or from
/// <see cref="UserName"/> and <see cref="Password"/>.
/// </summary>
public sealed class QuorumSaslOptions
{
    /// <summary>Whether this member accepts SASL authentication from peers (<c>quorum.auth.enableSasl</c>).</summary>
    public bool Enabled { get; set; }

    /// <summary>
    /// Whether this member authenticates the connections that it opens (<c>quorum.auth.learnerRequireSasl</c>). Requires
    /// <see cref="Enabled"/>.
    /// </summary>
    public bool RequireOutgoing { get; set; }

    /// <summary>
    /// Whether this member rejects peers that do not authenticate (<c>quorum.auth.serverRequireSasl</c>). Requires
    /// <see cref="RequireOutgoing"/>.
    /// </summary>
    public bool RequireIncoming { get; set; }

    /// <summary>The user that this member authenticates as, and also accepts from peers. If null, the JAAS file names the user.</summary>
    public string? UserName { get; set; }

    /// <summary>The password of <see cref="UserName"/>.</summary>
    public string? Password { get; set; }

    /// <summary>Passwords of further users that this member accepts. These take precedence over the users in the JAAS file.</summary>
    public IDictionary<string, string> Users { get; } = new Dictionary<string, string>(StringComparer.Ordinal);

    /// <summary>The JAAS section with this member's user and password (<c>quorum.auth.learner.saslLoginContext</c>).</summary>
    public string LearnerSection { get; set; } = "QuorumLearner";

    /// <summary>The JAAS section with the users that this member accepts (<c>quorum.auth.server.saslLoginContext</c>).</summary>
    public string ServerSection { get; set; } = "QuorumServer";

    internal IEnumerable<string> Violations()
    {
        if (!Enabled && (RequireOutgoing || RequireIncoming))
            yield return "quorum.auth.learnerRequireSasl and quorum.auth.serverRequireSasl require quorum.auth.enableSasl";
        if (RequireIncoming && !RequireOutgoing)
            yield return "quorum.auth.serverRequireSasl requires quorum.auth.learnerRequireSasl";
        if (UserName is not null && (UserName.Length == 0 || string.IsNullOrEmpty(Password)))
            yield return "QuorumSasl.UserName must not be empty and requires QuorumSasl.Password";
        if (Users.Any(static user => user.Key.Length == 0 || string.IsNullOrEmpty(user.Value)))
            yield return "a user in QuorumSasl.Users has no name or no password";
    }

    /// <summary>Returns the passwords of the users that this member accepts.</summary>
    /// <exception cref="ServerConfigurationException">There are none, or the JAAS section uses another mechanism.</exception>
    internal Dictionary<string, string> AcceptedUsers(JaasConfiguration? jaas)
    {
        Dictionary<string, string> users = JaasLoginModule.DigestUsers(jaas?.Section(ServerSection) ?? []);
        foreach ((string user, string password) in Users)
            users[user] = password;
        if (UserName is not null && Password is not null)
            users[UserName] = Password;
        return users.Count > 0
            ? users
            : throw new ServerConfigurationException(
                $"quorum.auth.enableSasl requires a JAAS file (java.security.auth.login.config) with user_NAME=\"password\" in the section "
                + $"{ServerSection}");
    }

    /// <summary>Returns the credential for outgoing connections, or null if they do not authenticate.</summary>
    /// <exception cref="ServerConfigurationException">There is none, or the JAAS section uses another mechanism.</exception>
    internal (string User, string Password)? OwnCredential(JaasConfiguration? jaas)
    {
        if (!RequireOutgoing)
            return null;
        if (UserName is not null && Password is not null)
            return (UserName, Password);

        foreach (JaasLoginModule module in jaas?.Section(LearnerSection) ?? [])
        {
            if (module.IsKerberos)
                throw new ServerConfigurationException($"{module.Where}: Kerberos between members is not supported. Use DIGEST-MD5 or TLS");
            if (module["username"] is { Length: > 0 } user && module["password"] is { } password)
                return (user, password);
        }

        throw new ServerConfigurationException(
            "quorum.auth.learnerRequireSasl requires a JAAS file (java.security.auth.login.config) with a username and a password in the "
            + $"section {LearnerSection}");
    }
}
