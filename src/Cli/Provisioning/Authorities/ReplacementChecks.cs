using Coordination.Cli.Certificates;

namespace Coordination.Cli.Authorities;

/// <summary>Compares the members' reports with a replacement. Each check returns a sentence for everything that remains to be done.</summary>
internal static class ReplacementChecks
{
    public static IEnumerable<string> MissingTrust(this Replacement replacement, TrustSurvey survey) =>
        from member in survey.Members
        from store in StoresOf(member)
        where !replacement.NewRootsFor(store.Port).All(root => TrustFile.Has(TrustFile.Parse(store.Roots), root))
        select $"{member.Name} does not trust the new authorities in {store.Setting}.";

    public static IEnumerable<string> OldTrust(this Replacement replacement, TrustSurvey survey) =>
        from member in survey.Members
        from store in StoresOf(member)
        where TrustFile.Parse(store.Roots).Any(root => TrustFile.Has(replacement.OldRoots, root))
        select $"{member.Name} still trusts an old authority in {store.Setting}.";

    public static IEnumerable<string> OldMembers(this Replacement replacement, TrustSurvey survey) =>
        from member in survey.Members
        where member.Ports.Any(port => replacement.IsOld(TrustFile.Parse(port.Certificate)[0]))
        select $"{member.Name} still presents a certificate from an old authority.";

    public static IEnumerable<string> OldClients(this Replacement replacement, TrustSurvey survey) =>
        TrustSurvey.Describe(replacement.OldConnections(survey)).Select(static client => $"{client} still uses an old authority.");

    public static IEnumerable<ConnectionGroup> OldConnections(this Replacement replacement, TrustSurvey survey) =>
        survey.Clients.Where(group => TrustFile.HasKey(replacement.OldRoots, group.Authority));

    /// <summary>A member without a leader has no clients, which does not show that none uses an old certificate.</summary>
    public static IEnumerable<string> NotServing(TrustSurvey survey) =>
        from member in survey.Members where !member.Serving select $"{member.Name} is not serving clients.";

    private static IEnumerable<(string Setting, string Port, string Roots)> StoresOf(MemberTrust member)
    {
        foreach (PortTrust port in member.Ports)
        {
            // A port without roots asks for no certificate.
            if (port.Trusted.Length > 0)
                yield return (port.Name == PortTrust.Client ? "ssl.trustStore" : "ssl.quorum.trustStore", port.Name, port.Trusted);
            if (port.SuperUserTrusted is { } roots)
                yield return ("coordination.superUserTrustStore", PortTrust.Admin, roots);
        }
    }
}
