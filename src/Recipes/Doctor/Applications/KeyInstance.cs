using Coordination.Client;

namespace Coordination.Recipes.Doctor;

/// <summary>Says which value of a key one instance uses, without the value.</summary>
/// <param name="Revision">The revision since which options hold the key back, if the history has it.</param>
internal sealed record KeyInstance(ConfigurationInstance Instance, KeyUse Use, long? Revision)
{
    public string State => Use.State == KeyUseState.HeldBack ? "held back" : Use.State.ToString().ToLowerInvariant();

    public string Description => Use.State switch
    {
        KeyUseState.Behind => Use.Detail.Length > 0 ? Use.Detail : "It has not processed the latest change.",
        KeyUseState.Overridden => $"Overridden by {Use.Detail}.",
        KeyUseState.HeldBack => $"Held back by {Use.Detail} since {(Revision is { } number ? Invariant($"revision {number}") : Invariant($"zxid 0x{Use.Zxid:x}"))}.",
        KeyUseState.Local => "The key is not stored in this root, so the instance uses its other sources.",
        _ => Use.Detail,
    };

    public static async Task<KeyInstance[]> ListAsync(
        ConfigurationWriter writer, IReadOnlyList<ConfigurationInstance> instances, string key, CancellationToken cancellationToken)
    {
        KeyInstance[] rows = [.. instances.Select(instance => new KeyInstance(instance, instance.Keys?.UseOf(key) ?? new(KeyUseState.Unknown, instance.Reason ?? ""), null))];
        try
        {
            IReadOnlyList<ConfigurationRevision> history = Array.Exists(rows, static row => row.Use.Zxid > 0) ? await writer.GetHistoryAsync(cancellationToken) : [];
            return [.. rows.Select(row => row with { Revision = history.FirstOrDefault(revision => revision.Zxid == row.Use.Zxid)?.Number })];
        }
        catch (AccessDeniedException)
        {
            return rows;
        }
    }
}
