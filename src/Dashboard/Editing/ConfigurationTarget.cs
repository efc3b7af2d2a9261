using System.Text.Json.Nodes;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Doctor;
using Coordination.Recipes.Inspection;

namespace Coordination.Dashboard;

/// <summary>The application configuration (a subtree of znodes) that a dashboard page shows or edits.</summary>
internal sealed class ConfigurationTarget(ICoordinationClient client, CoordinationConfigurationSource source, string user)
{
    public ConfigurationWriter Writer { get; } = new(client, source) { Author = user, GivesRootParentAcl = true };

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

    public string? KeyOf(ZnodePath path) => ConfigurationSnapshot.From(source, []).GetKey(path);

    public Task<IReadOnlyList<ConfigurationInstance>> GetInstancesAsync(CancellationToken cancellationToken) =>
        ConfigurationRollout.GetInstancesAsync(client, source, cancellationToken);

    /// <summary>Commits a plan, reports whether the running application instances applied it, and undoes it if they find it invalid.</summary>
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

        // The review continues if the viewer closes the page, so that an invalid value does not stay.
        ChangeReview? review = rollout is null
            ? null
            : await ChangeReview.RunAsync(Writer, rollout, commit, ChangeReview.BriefWait, UndoRule.Invalid, CancellationToken.None);
        JsonObject outcome = (review?.Status ?? status).ToJson(commit);
        outcome["undone"] = review?.Undo is not null;
        outcome["undoProblem"] = review?.UndoProblem;
        return new()
        {
            ["root"] = Writer.Root.Value,
            ["revision"] = review?.Undo is null ? commit.Revision : null,
            ["warning"] = (review?.Undo ?? commit).Warning,
            ["rollout"] = outcome,
        };
    }
}
