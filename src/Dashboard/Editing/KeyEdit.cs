using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Microsoft.AspNetCore.Http;

namespace Coordination.Dashboard;

/// <summary>A planned write of one configuration key that is either new or stored with other keys in an <c>:extra-keys</c> znode.</summary>
internal sealed record KeyEdit(ConfigurationTarget Target, string Key, ConfigurationPlan Plan)
{
    /// <summary>The znode that will store the key.</summary>
    public ZnodePath Path { get; } = Plan.After.GetPaths(Key)[^1];

    /// <summary>The text that this znode will have: the value, or a JSON document that contains it.</summary>
    public string Text => StoredValue.From(Plan.After.Znodes.First(znode => znode.Path == Path).Data).Text ?? "";

    /// <summary>
    /// Plans the write. For a new key, <c>change.Path</c> is the path that the configuration page shows. For an existing key, it is the
    /// <c>:extra-keys</c> znode that stores the key.
    /// </summary>
    public static async Task<KeyEdit> PlanAsync(ICoordinationClient client, ZnodeChange change, string text, CancellationToken cancellationToken)
    {
        (ConfigurationTarget target, string key) = change.Version is null || change.Path.IsRoot
            ? await LocateNewAsync(client, change, cancellationToken)
            : (await LocateExistingAsync(client, change, cancellationToken), change.Key!);
        StoredConfiguration stored = await target.Writer.ReadAsync(cancellationToken);
        if (change.Version is null && stored.Snapshot.GetPaths(key) is [.., var existing])
            throw new RequestRejectedException(StatusCodes.Status409Conflict, $"This key already exists, in {existing}. Keys ignore case. Edit it instead.");

        try
        {
            RequestRoom.Require(stored, [new(key, text)]);
            return new(target, key, stored.PlanSet(key, text));
        }
        catch (ArgumentException e)
        {
            throw new RequestRejectedException(StatusCodes.Status422UnprocessableEntity, e.Message, e);
        }
    }

    private static async Task<ConfigurationTarget> LocateExistingAsync(ICoordinationClient client, ZnodeChange change, CancellationToken cancellationToken) =>
        await ConfigurationTarget.FindAsync(client, change.Path, change.User, cancellationToken) is { } known && known.Writer.Root == change.Path.Parent
            ? known
            : await ConfigurationTarget.AtAsync(client, change.Path.Parent, change.User, cancellationToken);

    /// <summary>
    /// Finds the configuration that a new key belongs to, and the key's name relative to that configuration's root. The viewer types the
    /// key relative to the path that the page shows, which can be above or under that root.
    /// </summary>
    private static async Task<(ConfigurationTarget Target, string Key)> LocateNewAsync(
        ICoordinationClient client, ZnodeChange change, CancellationToken cancellationToken)
    {
        const int MaxLevels = 100;
        string[] names = change.Key!.Split(':', MaxLevels);
        ZnodePath section = names[..^1].TakeWhile(static name => name.Length > 0 && !name.Contains('/') && ZnodePath.Violation("/" + name) is null)
            .Aggregate(change.Path, static (path, name) => path / name);
        ConfigurationTarget target = await ConfigurationTarget.FindAsync(client, section, change.User, cancellationToken)
            ?? await ConfigurationTarget.AtAsync(client, change.Path, change.User, cancellationToken);
        ZnodePath root = target.Writer.Root;
        return (target, section.IsAtOrBelow(root) ? string.Join(':', Segments(change.Path).Concat(names).Skip(Segments(root).Length)) : change.Key);
    }

    private static string[] Segments(ZnodePath path) => path.Value.Split('/', StringSplitOptions.RemoveEmptyEntries);
}
