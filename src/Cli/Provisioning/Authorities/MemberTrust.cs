using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Serialization;
using Coordination.Cli.Certificates;

namespace Coordination.Cli.Authorities;

/// <summary>A member's reply to the AdminServer command <c>trust</c>.</summary>
/// <param name="ServerId">Null for a standalone server, which uses the first member's folder.</param>
internal sealed record MemberTrust(long? ServerId, long[] Members, string Mode, bool Serving, PortTrust[] Ports)
{
    [JsonIgnore]
    public Uri? Url { get; set; }

    [JsonIgnore]
    public string Name => Invariant($"member-{ServerId ?? 1}");

    /// <summary>The connections of the client port and the AdminServer.</summary>
    [JsonIgnore]
    public IEnumerable<ConnectionGroup> Clients => Ports.Where(static port => port.Name != PortTrust.Quorum).SelectMany(static port => port.Connections);

    [JsonIgnore]
    public bool HasUntrusted => Ports.Any(static port => port.Connections.Any(static group => group.Untrusted));

    public IEnumerable<X509Certificate2> AllRoots() => Ports.SelectMany(static port => TrustFile.Parse(port.Trusted));

    /// <summary>The authorities that can issue a superuser.</summary>
    public IEnumerable<X509Certificate2> SuperuserRoots() =>
        Ports.Where(static port => port.Name != PortTrust.Quorum).SelectMany(static port => TrustFile.Parse(port.SuperUserTrusted ?? port.Trusted));

    public X509Certificate2Collection RootsOf(string port) => TrustFile.Parse(Array.Find(Ports, one => one.Name == port)?.Trusted ?? "");
}

/// <summary>The certificates that one kind of port has loaded, as PEM text.</summary>
internal sealed record PortTrust(string Name, string Certificate, string Trusted, string? SuperUserTrusted, ConnectionGroup[] Connections)
{
    public const string Client = "client";
    public const string Quorum = "quorum";
    public const string Admin = "admin";
}

/// <param name="Authority">The key of the authority of the peer's certificate.</param>
/// <param name="OwnAuthority">The key of the authority of the certificate that the member presented.</param>
internal sealed record ConnectionGroup(string Subject, string Address, string? Authority, string? OwnAuthority, bool Untrusted, int Count);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(MemberTrust))]
internal sealed partial class TrustJson : JsonSerializerContext;
