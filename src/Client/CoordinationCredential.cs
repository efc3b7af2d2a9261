using System.Text;

namespace Coordination.Client;

/// <summary>Credentials that a client sends on every connection.</summary>
public sealed class CoordinationCredential
{
    internal const string MissingData = "The credential has no data. Set Data, for example to 'user:password' for the 'digest' scheme.";

    /// <summary>Gets or sets the authentication scheme. The default is <c>digest</c>.</summary>
    public string Scheme { get; set; } = "digest";

    /// <summary>Gets or sets the credentials in the scheme's format, for example <c>user:password</c>. They are never logged.</summary>
    public string Data { get; set; } = "";

    /// <summary>Creates credentials for the <c>digest</c> scheme.</summary>
    /// <param name="user">The user name.</param>
    /// <param name="password">The password.</param>
    /// <returns>The credentials.</returns>
    public static CoordinationCredential Digest(string user, string password) => new() { Data = $"{user}:{password}" };

    /// <summary>Returns why the credential is invalid, or null if it is valid.</summary>
    internal string? Violation() => Scheme switch
    {
        null or "" => "The authentication scheme is missing. Set Scheme, for example to 'digest'.",
        "sasl" => "This client does not support 'sasl' as a credential scheme. Set the Sasl options instead.",
        "x509" => "The 'x509' scheme uses the TLS client certificate, not credentials. Set Tls.CertificateFile instead.",
        _ when Data is null || (Scheme is "digest" && Data.Length == 0) => MissingData,
        _ => null,
    };

    internal byte[] ToBytes() => Encoding.UTF8.GetBytes(Data);
}
