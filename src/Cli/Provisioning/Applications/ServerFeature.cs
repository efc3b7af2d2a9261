using System.CommandLine;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Cli.Applications;

/// <summary>A protection that holds only if every member enforces it, because a client can connect to any of them.</summary>
internal sealed class ServerFeature(string name, Func<EnsembleServer, bool> isEnforcedBy, string advice)
{
    public static ServerFeature InheritedAcls { get; } = new(
        "inherited ACLs", AclTree.IsInheritedOn,
        "Every member needs Coordination with coordination.inheritAcls=true, and mntr in 4lw.commands.whitelist.");

    public static ServerFeature Revocation { get; } = new(
        "certificate revocation", static server => server.Metrics.ContainsKey("zk_revoked_certificates"),
        "Every member needs Coordination without coordination.ignoreRevocations, and mntr in 4lw.commands.whitelist.");

    public string Advice => advice;

    public static Option<bool> SkipUnreachableOption() =>
        ZnodeOptions.Flag("--skip-unreachable", "Continue although a member is down or not in --server, so that its settings cannot be checked.");

    /// <summary>Returns the status of the servers, with the metrics that <see cref="NotEnforcing"/> needs.</summary>
    public static async Task<EnsembleStatus> ReadStatusAsync(Invocation call, CancellationToken cancellationToken)
    {
        CoordinationClient client = await call.Connection.ConnectWithoutChrootAsync(cancellationToken);
        TimeSpan timeout = (await call.Connection.CreateOptionsAsync(cancellationToken)).ConnectTimeout;
        return await client.GetEnsembleStatusAsync(new() { Timeout = timeout, IncludeMetrics = true, IncludeDiagnostics = true }, cancellationToken);
    }

    /// <summary>Whether any server answered. Being outside a quorum is an answer too.</summary>
    public static bool HasAnswer(EnsembleStatus status) => status.Servers.Any(static server => server.Role != ServerRole.Unreachable);

    public static CliException NoAnswer(string question) =>
        new(ExitCodes.CannotConnect, $"Cannot check whether {question}, because the servers did not answer. Repeat the command. Nothing was changed.");

    /// <summary>Returns the ids of the members that did not answer, if the connection string leaves out at least one.</summary>
    public static long[] LeftOut(EnsembleStatus status)
    {
        long[] members = [.. status.Configuration?.Members.Select(static member => member.Id) ?? []];
        long[] silent = Array.FindAll(members, id => !status.Servers.Any(server => server.Id == id));

        // A server that is down cannot tell its id, so it may be one of the members that seem to be left out.
        return silent.Length > status.Servers.Count(static server => server is { Problem: not null, Id: null }) ? silent : [];
    }

    /// <summary>Returns the addresses of the servers that answered, and did not confirm that they enforce this feature.</summary>
    public string[] NotEnforcing(EnsembleStatus status) => ServerChecks.NotConfirming(status, isEnforcedBy);

    /// <summary>Whether every serving server has confirmed that it enforces this feature.</summary>
    public bool IsConfirmed(EnsembleStatus status) => status.Servers.All(server => server.Problem is not null || isEnforcedBy(server));

    /// <summary>Returns a warning of <c>doctor</c> if a failed request leaves it unknown whether a server enforces this feature.</summary>
    public Finding? Unknown(EnsembleStatus status, string check) => ServerChecks.Unmeasured(status) is [_, ..] servers
        ? new(Severity.Warning, check, $"Cannot check {name}, because {string.Join(", ", servers)} did not answer.", ServerChecks.Repeat)
        : null;

    /// <summary>Throws unless every member confirms the feature, including the members that the connection string leaves out.</summary>
    public async Task<EnsembleStatus> RequireAsync(Invocation call, Option<bool> skipUnreachable, CancellationToken cancellationToken)
    {
        EnsembleStatus status = await ReadStatusAsync(call, cancellationToken);
        if (!HasAnswer(status) || status.Servers.Any(static server => server.MetricsProblem is not null))
            throw NoAnswer($"the ensemble enforces {name}");
        if (NotEnforcing(status) is [_, ..] servers)
            throw Refusal($"{string.Join(", ", servers)} does not enforce {name}, or does not report it. {advice}");

        if (LeftOut(status) is [_, ..] leftOut)
        {
            string problem = $"Cannot check whether member {string.Join(", ", leftOut)} enforces {name}.";
            if (!call.Get(skipUnreachable))
                throw Refusal($"{problem} Name every member in --server or the context, or pass {skipUnreachable.Name}.");
            call.Output.Warning($"{problem} Run 'coordination doctor' against each.");
        }

        if (status.Configuration is null && !status.Servers.Any(static server => server.Role == ServerRole.Standalone))
            throw Refusal($"Cannot read the list of members, to check that each enforces {name}. Repeat the command, or run 'coordination status'.");

        foreach (EnsembleServer server in status.Servers.Where(static server => server.Problem is not null))
        {
            string problem = $"Cannot check whether {server.Address} enforces {name}. {server.Problem}";
            if (!call.Get(skipUnreachable))
                throw Refusal($"{problem} Repeat the command. If the member is down, start it, or pass {skipUnreachable.Name}.");
            call.Output.Warning($"{problem} Run 'coordination doctor' when it is back.");
        }

        return status;
    }

    private static CliException Refusal(string reason) => new(ExitCodes.Rejected, $"{reason} Nothing was changed.");
}
