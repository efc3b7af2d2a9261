using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Recipes.Inspection;

namespace Coordination.Cli.Settings;

/// <summary>The subtree that changes go to, as it was at one moment. It plans changes without contacting the server.</summary>
internal sealed record SettingLayer(
    CoordinationConfigurationSource Source, ZnodePath Root, ConfigurationSnapshot Keys, Dictionary<ZnodePath, Znode> Znodes)
{
    public SettingPlan Set(string key, string? value) => Plan(Merge(new(StringComparer.OrdinalIgnoreCase) { [key] = value }), document: null);

    public SettingPlan Remove(string section)
    {
        IEnumerable<KeyValuePair<string, string?>> kept =
            SettingStore.RequireValid(Keys).Values.Where(pair => !SettingKeys.IsAtOrUnder(pair.Key, section));
        return Plan(new(kept, StringComparer.OrdinalIgnoreCase), document: null);
    }

    public SettingPlan Import(SettingFile file, bool prune)
    {
        if (prune)
            return Plan(file.Values, file.Text) with { Guarded = Znodes.Keys };

        // An empty array or object in the file has nothing to add to a section that already has keys.
        HashSet<string> sections = SettingKeys.SectionsOf(Keys.Values.Keys);
        sections.ExceptWith(SettingKeys.SectionsOf(file.Values.Keys).Concat(Keys.Values.Keys));
        Dictionary<string, string?> added = new(
            file.Values.Where(pair => !string.IsNullOrEmpty(pair.Value) || !sections.Contains(pair.Key)), StringComparer.OrdinalIgnoreCase);
        return Plan(Merge(added), Keys.Values.Count == 0 ? file.Text : null) with { Guarded = added.Keys.SelectMany(Keys.GetPaths) };
    }

    /// <summary>A key with an empty or null value may stand for an empty array or object. It goes away when it gets its first child.</summary>
    private Dictionary<string, string?> Merge(Dictionary<string, string?> added)
    {
        Dictionary<string, string?> target = new(SettingStore.RequireValid(Keys).Values, StringComparer.OrdinalIgnoreCase);
        foreach (string section in SettingKeys.SectionsOf(added.Keys).Except(SettingKeys.SectionsOf(target.Keys), target.Comparer))
        {
            if (string.IsNullOrEmpty(target.GetValueOrDefault(section)))
                target.Remove(section);
        }

        foreach ((string key, string? value) in added)
            target[key] = value;
        return target;
    }

    /// <param name="target">All keys afterwards.</param>
    /// <param name="document">A JSON document that has exactly these keys, if there is one.</param>
    private SettingPlan Plan(Dictionary<string, string?> target, string? document)
    {
        List<KeyChange> changes = KeyChange.Between(Keys.Values, target);
        if (changes.Count == 0 && Keys is { Error: null, Znodes.Count: > 0 })
            return new(this, changes, target, Desired: null);

        Dictionary<ZnodePath, ReadOnlyMemory<byte>> desired =
            Source.Layout == ConfigurationLayout.JsonDocument ? PlanDocument(changes, document) : KeyTreeLayout.Plan(this, target);
        return new(this, changes, target, desired);
    }

    private Dictionary<ZnodePath, ReadOnlyMemory<byte>> PlanDocument(List<KeyChange> changes, string? document)
    {
        ReadOnlyMemory<byte> stored = Znodes.GetValueOrDefault(Root)?.Data ?? ReadOnlyMemory<byte>.Empty;
        if (document is null)
        {
            using var reader = new StreamReader(new MemoryStream(ZnodeData.Gunzip(stored).ToArray()));
            document = JsonEditor.Apply(stored.IsEmpty ? "{}\n" : reader.ReadToEnd(), changes);
        }

        byte[] bytes = Encoding.UTF8.GetBytes(document);
        Dictionary<ZnodePath, ReadOnlyMemory<byte>> desired = Znodes.ToDictionary(static pair => pair.Key, static pair => pair.Value.Data);
        desired[Root] = stored.Span is [0x1f, 0x8b, ..] ? ZnodeData.Gzip(bytes) : bytes;
        return desired;
    }
}
