using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Settings;

/// <summary>Reads and changes the znodes of one configuration source.</summary>
internal sealed class SettingStore(Invocation call, CoordinationClient client, CoordinationConfigurationSource source)
{
    private const int MaxAttempts = 50;

    private readonly HashSet<string> _reported = new(StringComparer.Ordinal);

    public CoordinationClient Client => client;

    public CoordinationConfigurationSource Source => source;

    /// <summary>The subtrees that the application reads. Changes go to the last one, which overrides the others.</summary>
    public IReadOnlyList<ZnodePath> Roots { get; } = ConfigurationSnapshot.From(source, []).Roots;

    /// <summary>Throws if applications reject the snapshot.</summary>
    public static ConfigurationSnapshot RequireValid(ConfigurationSnapshot snapshot) => snapshot.Error is { } error
        ? throw new CliException(
            ExitCodes.DataRefused,
            $"{error} Running applications keep their previous values. Correct the znode, or replace everything with 'config import --prune'.")
        : snapshot;

    /// <summary>Reads what the application sees, and reports each warning once.</summary>
    public async Task<ConfigurationSnapshot> ReadAsync(CancellationToken cancellationToken)
    {
        ConfigurationSnapshot snapshot;
        try
        {
            using ProgressLine progress = call.Output.Progress("Reading");
            snapshot = await ConfigurationSnapshot.ReadAsync(client, source, cancellationToken);
        }
        catch (InvalidDataException e)
        {
            throw new CliException(ExitCodes.DataRefused, e.Message, e);
        }

        foreach (string warning in snapshot.Warnings.Where(_reported.Add))
            call.Output.Warning(warning);
        return snapshot;
    }

    /// <summary>Reads the subtree that changes go to. An empty root counts as a missing document, so that you can write the first one.</summary>
    public async Task<SettingLayer> ReadLayerAsync(CancellationToken cancellationToken)
    {
        ConfigurationSnapshot all = await ReadAsync(cancellationToken);
        Znode[] znodes = [.. all.Znodes.Where(znode => znode.Path.IsAtOrBelow(Roots[^1]))];
        bool isBlank = source.Layout == ConfigurationLayout.JsonDocument && znodes is [{ Data.IsEmpty: true }, ..];
        ConfigurationSnapshot keys = isBlank ? ConfigurationSnapshot.From(source, [])
            : Roots.Count == 1 ? all
            : ConfigurationSnapshot.From(source, znodes);
        return new(source, Roots[^1], keys, znodes.ToDictionary(static znode => znode.Path));
    }

    /// <summary>Applies an edit that does not depend on the other keys. If another client interferes, it reads again and retries.</summary>
    public async Task<SettingPlan> UpdateAsync(Func<SettingLayer, SettingPlan> plan, CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            SettingPlan next = plan(await ReadLayerAsync(cancellationToken));
            try
            {
                await ApplyAsync(next, isDryRun: false, cancellationToken);
                return next;
            }
            catch (CliException e) when (e.Code == ExitCodes.Conflict && attempt < MaxAttempts)
            {
                await Task.Delay(Random.Shared.Next(10 * attempt), cancellationToken);
            }
        }
    }

    /// <summary>Commits a plan in one transaction. A dry run makes the same checks, and sends nothing.</summary>
    public async Task ApplyAsync(SettingPlan plan, bool isDryRun, CancellationToken cancellationToken)
    {
        if (plan.Desired is null)
            return;

        var transaction = new SettingTransaction(client, plan);
        int limit = (await call.Connection.CreateOptionsAsync(cancellationToken)).MaxRequestSize;
        if (transaction.MinimumSize > limit)
        {
            throw new CliException(
                ExitCodes.Rejected,
                $"The change needs a transaction of at least {transaction.MinimumSize:N0} bytes, but the limit is {limit:N0}. Nothing was "
                + "changed. Store less, or raise the servers' jute.maxbuffer and pass --max-request-size.");
        }

        plan.Verify();
        if (!isDryRun)
            await transaction.CommitAsync(cancellationToken);
    }
}
