using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Coordination.Cli.Certificates;
using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Storage;

namespace Coordination.Cli.Applications;

/// <summary>Parses and converts the identities of clients, which are written as <c>scheme:id</c>.</summary>
internal static partial class Identity
{
    public const string Administrator = "x509:CN=admin";

    /// <summary>The identity of the certificate in the <c>app</c> folder that <c>init</c> writes.</summary>
    public const string InitialApplication = "x509:CN=app";

    /// <summary>The identity that all certificates without a subject share.</summary>
    public const string EmptySubject = X509;

    private const string X509 = "x509:";

    // The server compares subjects as text, so any other spelling of a valid subject would match no certificate.
    [GeneratedRegex(@"^((CN|C|L|ST|O|OU|STREET|DC|UID|[0-9.]+)=(?! )(\\.|[^\\,+;""=])+(?<! )([,+](?!$)|$))+$", RegexOptions.ExplicitCapture, 10_000)]
    private static partial Regex ExactSubject { get; }

    public static string Of(Acl entry) => $"{entry.Scheme}:{entry.Id}";

    public static string OfSubject(string subject) => X509 + subject;

    public static string OfName(string name) => OfSubject($"CN={name}");

    public static bool IsCertificate(string identity) => identity.StartsWith(X509, StringComparison.Ordinal);

    public static bool AdmitsEmptySubject(Acl entry) => Of(entry) == EmptySubject && entry.Permissions != Permissions.None;

    public static string SubjectOf(string identity) => identity[X509.Length..];

    public static bool IsMember(string identity) => identity.Split('=', 2) is ["x509:CN", var name] && HolderName.IsMember(name);

    public static Acl Grant(string identity, Permissions permissions) => identity.Split(':', 2) is [var scheme, var id]
        ? new(permissions, scheme, id)
        : throw new InvalidDataException($"The registry contains the identity '{identity}', which has no scheme.");

    /// <summary>Lists identities for a message, without password hashes.</summary>
    public static string Describe(params IEnumerable<string> identities) => string.Join(", ", identities.Distinct(StringComparer.Ordinal)
        .Select(static identity => identity.Split(':') switch
        {
            ["digest", var user, ..] => $"digest:{user}",
            ["world", _] => "every other client",
            ["x509", ""] => "every certificate without a subject",
            _ => identity,
        }));

    /// <summary>Parses certificate files, subjects, and <c>x509</c>, <c>sasl</c> or <c>digest</c> identities.</summary>
    public static string[] Parse(Invocation call, string[]? texts)
    {
        string[] identities = ParseExisting(call, texts);
        return Array.IndexOf(identities, EmptySubject) is >= 0 and int index
            ? throw CliException.Usage(
                $"'{texts![index]}' has no subject. Servers identify a client by its subject alone, so every such certificate would get access. "
                + "Issue the certificate with a subject of its own. In cert-manager, set commonName.")
            : identities;
    }

    /// <summary>Parses identities that lose access, which may include <see cref="EmptySubject"/>.</summary>
    public static string[] ParseExisting(Invocation call, string[]? texts) => [.. (texts ?? []).Select(text => ParseOne(call, text.Trim()))];

    private static string ParseOne(Invocation call, string text)
    {
        if (text == EmptySubject)
            return text;
        if (text.Split(':', 2) is ["sasl" or "digest", [_, ..]])
            return Of(AclText.Parse([$"{text}:r"])[0]);

        // A subject needs no access to the working directory.
        if (text.Length > 0 && (text.Contains('=') ? File.Exists(call.ResolveFile(text)) : PathAccess.FileExists(call.ResolveFile(text))))
        {
            using X509Certificate2 certificate = CertificateFile.Read(call.ResolveFile(text));
            return KnownCertificate.Of(certificate).Identity;
        }

        string subject = IsCertificate(text) ? SubjectOf(text) : text;
        return ExactSubject.IsMatch(subject) && DistinguishedNameText.IsValid(subject)
            ? OfSubject(subject)
            : throw CliException.Usage(
                "An identity must be an existing certificate file, sasl:USER, digest:USER:HASH, or a subject in RFC 2253 format, "
                + "such as CN=orders,O=Acme, without spaces around ',' and '='.");
    }
}
