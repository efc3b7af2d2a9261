using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Settings;

/// <summary>The key changes of one command, and the znodes before and after them.</summary>
/// <param name="Layer">The state that the plan is based on.</param>
/// <param name="Changes">The changed keys.</param>
/// <param name="Target">All keys afterwards.</param>
/// <param name="Desired">The data of every znode afterwards, or null if there is nothing to write.</param>
internal sealed record SettingPlan(
    SettingLayer Layer, List<KeyChange> Changes, Dictionary<string, string?> Target, Dictionary<ZnodePath, ReadOnlyMemory<byte>>? Desired)
{
    /// <summary>The znodes that must be unchanged at the commit, although the plan does not write them.</summary>
    public IEnumerable<ZnodePath> Guarded { get; init; } = [];

    /// <summary>Throws unless the provider reads exactly the target keys from the desired znodes.</summary>
    public void Verify()
    {
        // A root with a default stat would count as a missing chroot.
        IEnumerable<Znode> znodes = (Desired ?? []).Select(static pair => new Znode(pair.Key, pair.Value, new() { Czxid = 1 }));
        var result = ConfigurationSnapshot.From(Layer.Source, znodes);
        string? problem = result.Error ?? KeyChange.Between(Target, result.Values)
            .Select(static wrong => $"The key '{wrong.Key}' cannot be stored so that applications read it back unchanged.")
            .FirstOrDefault();
        if (problem is not null)
            throw new CliException(ExitCodes.Rejected, $"{problem} Nothing was changed.");
    }
}
