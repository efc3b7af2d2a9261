using Coordination.Testing;

namespace Coordination.Architecture.Tests;

/// <summary>
/// The part of an API that the docs show: the types that they name, the classes of the extension methods that they name, and the types
/// that documented members need or return. Of each such type, it has the members that the docs name.
/// </summary>
internal sealed class DocumentedApi
{
    private readonly ShownNames _docs;
    private readonly HashSet<string> _types = new(StringComparer.Ordinal);

    /// <param name="listings">The <see cref="ApiListing"/> of all packages, because a member can return a type of another one.</param>
    /// <param name="docs">The user docs.</param>
    public DocumentedApi(IEnumerable<string> listings, ShownNames docs)
    {
        _docs = docs;
        ApiEntry[] entries = [.. ApiEntry.Parse(listings)];
        ILookup<string, ApiEntry> byType = entries.ToLookup(KeyOf, StringComparer.Ordinal);
        Queue<string> pending = new(
            from entry in entries
            where (entry.Member is null || entry.Facts.Contains("extension")) && docs.Contains(entry.ShortName)
            select KeyOf(entry));
        while (pending.TryDequeue(out string? type))
        {
            if (!_types.Add(type))
                continue;
            foreach (string word in byType[type].Where(Contains).SelectMany(static entry => entry.Line.Split([.. " ,()<>[]?"])))
                pending.Enqueue(word);
        }
    }

    public IEnumerable<string> PartOf(IEnumerable<string> listing) => ApiEntry.Parse(listing).Where(Contains).Select(static entry => entry.Line);

    private static string KeyOf(ApiEntry entry) => ApiEntry.WithoutTypeParameters(entry.Type);

    /// <summary>An example can call <c>new()</c>, an indexer or an operator without naming its type.</summary>
    private bool Contains(ApiEntry entry) => _types.Contains(KeyOf(entry)) && entry.Member switch
    {
        null or ".ctor()" => true,
        ['.', ..] => _docs.Contains(entry.ShortName),
        _ => entry.IsUnnamed || _docs.Contains(entry.ShortName),
    };
}
