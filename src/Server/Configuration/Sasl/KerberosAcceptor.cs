using System.Net.Security;
using System.Runtime.InteropServices;
using Coordination.Server.Operations;

namespace Coordination.Server.Configuration;

/// <summary>
/// The Kerberos mechanism for clients, on the system's MIT Kerberos library. Verifying a ticket reads the keytab and writes the library's
/// replay cache, but never contacts the KDC.
/// </summary>
/// <param name="keytab">The full path of the keytab, or null for the library's default (<c>KRB5_KTNAME</c>).</param>
/// <param name="names">Maps principals to ids.</param>
internal sealed partial class KerberosAcceptor(string? keytab, KerberosNameRules names) : ISaslMechanism
{
    private const string Library = "libgssapi_krb5.so.2";

    /// <summary>Guards the Kerberos library's default keytab, which is shared by all servers in the process.</summary>
    private static readonly Lock KeytabGate = new();

    /// <summary>Checks the Kerberos settings and creates the mechanism.</summary>
    /// <param name="module">The Kerberos login module of the JAAS file, if there is one.</param>
    /// <exception cref="ServerConfigurationException">The server could not authenticate any client with these settings.</exception>
    public static KerberosAcceptor Create(ServerKerberosOptions options, JaasLoginModule? module, Action<string> warn)
    {
        if (!OperatingSystem.IsLinux() || !NativeLibrary.TryLoad(Library, out _))
            throw new ServerConfigurationException($"Kerberos requires Linux and {Library}. Install libgssapi-krb5-2 or krb5-libs");

        string? keytab = options.Keytab ?? (module?["keyTab"] is { } named ? JaasConfiguration.PathOf(named) : null);
        string? principal = options.Keytab is null && module?["principal"] is { } name && name != "*" ? name : null;
        if (keytab is not null)
        {
            List<string> principals = KerberosFiles.PrincipalsIn(keytab);
            string? own = principals.Find(
                found => principal is null || found == principal || found.StartsWith(principal + "@", StringComparison.Ordinal));
            if (own is null)
                throw new ServerConfigurationException($"The Kerberos key table '{keytab}' has no key for {principal ?? "any principal"}");
            if (principal is not null && principals.Find(found => found != own) is { } other)
            {
                warn($"The server accepts tickets for every principal in '{keytab}', including {other}. To accept only {own}, give it "
                    + "a key table of its own");
            }

            principal = own;
        }

        string? realm = options.DefaultRealm ?? KerberosFiles.DefaultRealm(options.ConfigurationFile) ?? principal?.Split('@').ElementAtOrDefault(1);
        return new KerberosAcceptor(keytab is null ? null : Path.GetFullPath(keytab), new KerberosNameRules(options, realm));
    }

    /// <inheritdoc/>
    public SaslExchange Begin(long connection) => new KerberosExchange(Accept, names);

    [LibraryImport(Library, EntryPoint = "krb5_gss_register_acceptor_identity", StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial uint SelectKeytab(string? name);

    /// <summary>Creates a security context. .NET cannot pass a keytab, so this temporarily changes the library's default keytab.</summary>
    private NegotiateAuthentication Accept()
    {
        lock (KeytabGate)
        {
            if (keytab is not null && SelectKeytab("FILE:" + keytab) != 0)
                throw new InvalidOperationException("The Kerberos library did not accept the key table.");
            try
            {
                return new NegotiateAuthentication(new NegotiateAuthenticationServerOptions { Package = "Kerberos" });
            }
            finally
            {
                if (keytab is not null)
                    _ = SelectKeytab(null);
            }
        }
    }
}
