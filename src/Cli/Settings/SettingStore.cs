using Coordination.Cli.Applications;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Settings;

/// <summary>Reads one configuration source, and reports each of its warnings once.</summary>
internal sealed class SettingStore(Invocation call, CoordinationClient client, CoordinationConfigurationSource source)
{
    private readonly HashSet<string> _reported = new(StringComparer.Ordinal);

    public CoordinationClient Client => client;

    public CoordinationConfigurationSource Source => source;

    public ConfigurationWriter Writer { get; } = new(client, source) { GivesRootParentAcl = true };

    /// <summary>The subtrees that the application reads. Changes go to the last one, which overrides the others.</summary>
    public IReadOnlyList<ZnodePath> Roots { get; } = ConfigurationSnapshot.From(source, []).Roots;

    /// <summary>Throws if the snapshot has an error that would make applications reject it.</summary>
    public static ConfigurationSnapshot RequireValid(ConfigurationSnapshot snapshot) => snapshot.Error is { } error
        ? throw new CliException(
            ExitCodes.DataRefused,
            $"{error} Running applications keep their previous values. Correct the znode, or replace everything with 'config import --prune'.")
        : snapshot;

    /// <summary>Reads the effective configuration, as an application would see it.</summary>
    public async Task<ConfigurationSnapshot> ReadAsync(CancellationToken cancellationToken)
    {
        using ProgressLine progress = call.Output.Progress("Reading");
        ConfigurationSnapshot snapshot = await ConfigurationSnapshot.ReadAsync(client, source, cancellationToken);
        Warn(snapshot.Warnings);
        return snapshot;
    }

    /// <summary>Reads only the subtree to which changes are written.</summary>
    public async Task<StoredConfiguration> ReadStoredAsync(CancellationToken cancellationToken)
    {
        using ProgressLine progress = call.Output.Progress("Reading");
        StoredConfiguration stored = await Writer.ReadAsync(cancellationToken);
        Warn(stored.Warnings);
        return stored;
    }

    /// <summary>Call it after an empty result, which may only mean that the root is wrong.</summary>
    public Task ReportMissingRootAsync(CancellationToken cancellationToken) => MissingPath.ReportAsync(call, Writer.Root, cancellationToken);

    /// <summary>Throws if a plan exceeds the request size limit, so that a dry run fails in the same way as a real run.</summary>
    public async Task CheckSizeAsync(ConfigurationPlan plan, CancellationToken cancellationToken)
    {
        int limit = (await call.Connection.CreateOptionsAsync(cancellationToken)).MaxRequestSize;
        if (plan.MinimumRequestSize > limit)
        {
            throw new CliException(
                ExitCodes.Rejected,
                Invariant($"The change needs a transaction of at least {plan.MinimumRequestSize:N0} bytes, but the limit is {limit:N0}. Nothing was ")
                + "changed. Store less, or raise the servers' jute.maxbuffer and pass --max-request-size.");
        }
    }

    /// <summary>Reports a stored change, and warns if it created znodes that only look protected.</summary>
    public Task DescribeAsync(ConfigurationCommit commit, string verb, CancellationToken cancellationToken)
    {
        Warn(commit.Warnings);
        string revision = commit.Revision is { } number ? Invariant($" in revision {number}") : "";
        call.Output.Note($"{verb} {Formats.Count(commit.Changes.Count, "key")} under {commit.Plan.Before.Root}{revision}.");

        // A changed value counts too, because its revision is a new znode with the same readers.
        IEnumerable<ZnodePath> written = commit.Changes.SelectMany(change => commit.Plan.After.GetPaths(change.Key));
        return OpenZnodeWarning.WarnAsync(call, written.Distinct(), cancellationToken);
    }

    public void Warn(IEnumerable<string> warnings)
    {
        foreach (string warning in warnings.Where(_reported.Add))
            call.Output.Warning(warning);
    }
}
