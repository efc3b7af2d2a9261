using System.Formats.Asn1;
using System.Net;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Diagnostics;
using Coordination.Server.Network;
using Coordination.Server.Operations;
using Microsoft.AspNetCore.Http;

namespace Coordination.Server.Admin;

/// <summary>
/// Authorizes commands that change the server or return the tree. It admits the identities in <c>coordination.adminUsers</c>. Unlike in
/// Apache, the ACL of <c>/</c> does not count, because by default any client can add itself to it.
/// </summary>
internal sealed class AdminAuthorizer(CommandContext server, AdminLog log)
{
    private const string DigestScheme = "digest";

    private readonly AccessRules _rules = new()
    {
        HasDigest = server.Options.Security.DigestEnabled,
        DigestAlgorithm = server.Options.Security.DigestAlgorithm,
        SuperDigest = server.Options.Security.SuperDigest,
        SuperSubject = server.Options.Security.SuperSubject,
    };

    /// <summary>Returns null if the caller may run the command.</summary>
    public Denial? Check(Credentials credentials, string command)
    {
        // The messages match Apache's. Never quote the Authorization header in a message or log, because it can contain a password.
        Denial? denial = credentials.IsForBackups ? CheckBackup(command)
            : string.IsNullOrWhiteSpace(credentials.Header) ? new(401, "Auth info is missing for the command")
            : Authenticate(credentials) is not { } identities ? new(401, "Not authenticated")
            : IsAuthorized(identities) ? null : new(403, "Not authorized");
        if (denial is null)
            log.CommandAuthorized(command, credentials.Address);
        else
            log.CommandDenied(command, credentials.Address, denial.Message);
        return denial;
    }

    /// <summary>Ignores the caller's other credentials, because they may come from a snapshot.</summary>
    private static Denial? CheckBackup(string command) => command == "snapshot" ? null : new(403, "A backup certificate can only take snapshots");

    private Identities? Authenticate(Credentials credentials)
    {
        string[] parts = credentials.Header!.Split(' ', 2, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        string scheme = parts[0].ToLowerInvariant();
        Identities identities = new(_rules, credentials.Address, scheme == AccessControl.X509Scheme ? credentials.Subject : null);
        return scheme is DigestScheme or AccessControl.X509Scheme
            && AccessControl.Authenticate(scheme, parts.Length > 1 ? Encoding.UTF8.GetBytes(parts[1]) : null, identities) ? identities : null;
    }

    private bool IsAuthorized(Identities identities) => server.Options.Admin.EffectiveUsers.Any(user =>
        user.Split(':', 2) is [var scheme, var id] ? identities.Contains(new Identity(scheme, id)) : identities.BypassesAcls);
}

internal sealed record Denial(int Status, string Message);

/// <summary>The caller's credentials from an HTTP request.</summary>
/// <param name="Header">The <c>Authorization</c> header.</param>
/// <param name="Subject">The subject of the verified client certificate, if there is one.</param>
internal readonly record struct Credentials(string? Header, IPAddress Address, string? Subject)
{
    public bool IsForBackups { get; private init; }

    public static bool HasBackupCertificate(HttpContext context) =>
        context.Features.Get<ClientCertificateFeature>() is { } client && BackupCertificate.Is(client.Certificate);

    public static Credentials Of(HttpContext context) =>
        new(context.Request.Headers.Authorization.FirstOrDefault(), context.Connection.RemoteIpAddress ?? IPAddress.None, SubjectOf(context))
        {
            IsForBackups = HasBackupCertificate(context),
        };

    /// <summary>Replaces the record's generated method, which would print the password.</summary>
    public override string ToString() => nameof(Credentials);

    private static string? SubjectOf(HttpContext context)
    {
        try
        {
            return context.Features.Get<ClientCertificateFeature>() is { } client
                ? DistinguishedName.ToRfc2253(client.Certificate.SubjectName.RawData)
                : null;
        }
        catch (AsnContentException)
        {
            // A subject that cannot be decoded grants no identity.
            return null;
        }
    }
}
