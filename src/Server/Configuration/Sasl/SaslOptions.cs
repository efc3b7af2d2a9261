namespace Coordination.Server.Configuration;

/// <summary>The SASL settings that exist only so that an Apache ZooKeeper configuration works unchanged.</summary>
internal sealed class SaslOptions
{
    /// <summary>The JAAS section for client connections (<c>sasl.serverconfig</c>).</summary>
    public string Section { get; set; } = "Server";

    /// <summary>The identities that bypass all ACLs. The key is <c>N</c> for <c>superUser.N</c>, and empty for <c>superUser</c>.</summary>
    public Dictionary<string, string?> SuperUsers { get; } = new(StringComparer.Ordinal);

    /// <summary>Replaces the password of the JAAS user <c>super</c> (<c>SASLAuthenticationProvider.superPassword</c>).</summary>
    public string? SuperPassword { get; set; }

    /// <summary>The ACL id that matches every SASL user (<c>letAnySaslUserDoX</c>).</summary>
    public string? AnyUserId { get; set; }

    /// <summary>All <c>-D</c> flags. A JAAS file can refer to them as <c>${name}</c>.</summary>
    public Dictionary<string, string> JavaProperties { get; } = new(StringComparer.Ordinal);
}
