using Coordination.Client;

namespace Coordination.Recipes.Doctor;

/// <summary>A member that may have clients which are not listed.</summary>
/// <param name="NeverReports">Whether the member serves, but has no report for this caller.</param>
internal sealed record UnknownMember(string Member, string Reason, bool NeverReports = false);

/// <summary>The clients of all members. Only a complete list shows that an identity or a certificate is unused.</summary>
internal sealed record ConnectedClients(IReadOnlyList<ClientGroup> Groups, IReadOnlyList<UnknownMember> Unknown)
{
    /// <summary>The expired certificates that members have rejected in the last minute.</summary>
    public IReadOnlyList<ClientGroup> Rejected { get; init; } = [];

    public bool IsComplete => Unknown.Count == 0;

    /// <summary>Names the unknown members and the reasons, or is null if there are none.</summary>
    public string? Caveat => IsComplete ? null : string.Join(' ', Unknown.GroupBy(static member => member.Reason, StringComparer.Ordinal)
        .Select(static same => $"The clients of {string.Join(", ", same.Select(static member => member.Member))} are unknown: {same.Key}."));

    /// <param name="status">A status that includes the diagnostics.</param>
    public static ConnectedClients Of(EnsembleStatus status)
    {
        List<ClientGroup> parts = [];
        List<UnknownMember> unknown = [];
        foreach (EnsembleServer server in DistinctServers(status))
        {
            ClientGroup?[] reported = [.. ClientGroup.ReportedBy(server)];
            parts.AddRange(reported.OfType<ClientGroup>());
            bool neverReports = server is { Problem: null, DiagnosticsProblem: null }
                && server.Diagnostics.GetValueOrDefault("clients") is null or "denied";
            if (WhyUnknown(server, isMalformed: Array.Exists(reported, static group => group is null)) is { } reason)
                unknown.Add(new(server.Address, reason, neverReports));
        }

        return new(Merge(parts.Where(static part => part.Sessions > 0)), [.. unknown, .. NotAsked(status)])
        {
            Rejected = Merge(parts.Where(static part => part.Sessions == 0)),
        };
    }

    /// <summary>Leaves out the second entry of a member that the connection string lists under two names.</summary>
    public static IEnumerable<EnsembleServer> DistinctServers(EnsembleStatus status) =>
        status.Servers.DistinctBy(static server => (server.Diagnostics.GetValueOrDefault("id") ?? server.Address, server.Role));

    private static ClientGroup[] Merge(IEnumerable<ClientGroup> parts) =>
    [
        .. parts.GroupBy(static part => (part.Identity, part.Certificate?.Key, part.Certificate?.Authority, part.Certificate?.Expires))
            .Select(static same => ClientGroup.Merge([.. same])).OrderBy(static group => group.Identity, StringComparer.Ordinal)
            .ThenBy(static group => group.Certificate?.Expires).ThenBy(static group => group.Certificate?.Key, StringComparer.Ordinal),
    ];

    private static string? WhyUnknown(EnsembleServer server, bool isMalformed) => server.Diagnostics.GetValueOrDefault("clients") switch
    {
        _ when isMalformed => "the report cannot be read",
        "complete" => null,
        "truncated" => "there are too many identities and certificates to list all",
        "denied" => "the report needs a TLS connection with the certificate of the administrator, or of a person who may see all applications",
        _ when server.Role == ServerRole.NotServing => "there is no leader yet",
        _ when (server.Problem ?? server.DiagnosticsProblem) is not null => "there was no answer",
        _ => "no report arrived. It needs Coordination, with mntr or diag in 4lw.commands.whitelist",
    };

    private static IEnumerable<UnknownMember> NotAsked(EnsembleStatus status)
    {
        if (status.Configuration is not { } configuration)
            return status.Servers.Any(static server => server.Role == ServerRole.Standalone) ? [] : [new("other members", "the member list cannot be read")];

        long[] missing =
        [
            .. configuration.Members.Select(static member => member.Id).Union(MemberReports.InSync(status) ?? [])
                .Where(id => !status.Servers.Any(server => server.Id == id)),
        ];

        // A server that did not tell its id is already listed as unknown, and may be one of the missing members.
        return missing.Length <= status.Servers.Count(static server => server.Id is null && !server.Diagnostics.ContainsKey("clients"))
            ? []
            : missing.Select(static id => new UnknownMember(Invariant($"member {id}"), "the connection string does not reach every member"));
    }
}
