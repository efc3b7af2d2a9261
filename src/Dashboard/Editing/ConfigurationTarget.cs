using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;

namespace Coordination.Dashboard;

/// <summary>The application configuration (a subtree of znodes) that a dashboard page shows or edits.</summary>
internal sealed class ConfigurationTarget(ICoordinationClient client, CoordinationConfigurationSource source, string user)
{
    /// <summary>
    /// How long a save waits for application instances to confirm it. Later confirmations appear on the configuration page.
    /// </summary>
    private static readonly TimeSpan RolloutWait = TimeSpan.FromSeconds(3);

    public ConfigurationWriter Writer { get; } = new(client, source) { Author = user };

    /// <summary>Finds the configuration that contains a znode, or returns null if there is no known configuration root for it.</summary>
    public static async Task<ConfigurationTarget?> FindAsync(ICoordinationClient client, ZnodePath path, string user, CancellationToken cancellationToken) =>
        await ConfigurationLocator.FindSourceAsync(client, path, cancellationToken) is { } source ? new(client, source, user) : null;

    public static async Task<ConfigurationTarget> AtAsync(ICoordinationClient client, ZnodePath root, string user, CancellationToken cancellationToken) =>
        RolloutPaths.IsReserved(root)
            ? throw new RequestRejectedException(status: 400, $"{root} holds instance reports or history, and no configuration.")
            : new(client, new() { Root = root.Value, Layout = await ConfigurationLocator.DetectLayoutAsync(client, root, cancellationToken) }, user);

    /// <summary>Finds the configuration that contains a page's path. If there is none, the page's path is used as the root.</summary>
    public static async Task<ConfigurationTarget> OfPageAsync(ICoordinationClient client, ZnodePath page, string user, CancellationToken cancellationToken) =>
        await FindAsync(client, page, user, cancellationToken) ?? await AtAsync(client, page, user, cancellationToken);

    /// <summary>Commits a plan and reports whether the running application instances applied it.</summary>
    public async Task<JsonObject> CommitAsync(ConfigurationPlan plan, string? message, Action committed, CancellationToken cancellationToken)
    {
        ConfigurationRollout? rollout = null;
        var status = new RootStatus(source.Root, []);
        try
        {
            rollout = await ConfigurationRollout.BeginAsync(client, source, timeProvider: null, cancellationToken);
        }
        catch (AccessDeniedException e)
        {
            status = status with { Problem = e.Message };
        }

        ConfigurationCommit commit = await Writer.CommitAsync(plan, message, cancellationToken);
        committed();
        if (rollout is not null)
            status = await RootStatus.ReadAsync(source.Root, () => rollout.WaitAsync(RolloutWait, cancellationToken));
        return new() { ["root"] = Writer.Root.Value, ["revision"] = commit.Revision, ["warning"] = commit.Warning, ["rollout"] = status.ToJson(commit) };
    }
}
