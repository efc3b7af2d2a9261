using Microsoft.CodeAnalysis;

namespace Coordination.Architecture.Tests;

/// <summary>Finds the changes that break a program written against a released <see cref="ApiListing"/>.</summary>
internal static class ApiComparer
{
    public static IEnumerable<string> Breaks(IEnumerable<string> released, IAssemblySymbol assembly)
    {
        // Include inherited members, because moving a member to a base class or removing an override breaks no caller.
        Dictionary<string, Entry> current = Parse(ApiListing.Of(assembly, withInherited: true)).ToDictionary(static entry => entry.Name);
        foreach (Entry before in Parse(released))
        {
            if (!current.TryGetValue(before.Name, out Entry? after))
            {
                if (before.Name == before.Type || current.ContainsKey(before.Type))
                    yield return $"{before.Name}: removed";
                continue;
            }

            foreach (string lost in before.Facts.Except(after.Facts).Where(static fact => !fact.StartsWith('!')))
                yield return $"{before.Name}: lost '{lost}'";

            bool hasSubtypes = before.Facts.Contains(ApiListing.Inheritable);
            foreach (string added in after.Facts.Except(before.Facts).Where(static fact => fact.StartsWith('!')))
            {
                if (hasSubtypes || !added.StartsWith(ApiListing.MustImplement, StringComparison.Ordinal))
                    yield return $"{before.Name}: new restriction '{added[1..]}'";
            }
        }
    }

    private static IEnumerable<Entry> Parse(IEnumerable<string> lines)
    {
        string type = "";
        foreach (string line in lines)
        {
            string[] fields = line.Split(ApiListing.Separator);
            bool isMember = line.StartsWith(' ');
            if (!isMember)
                type = fields[0];
            yield return new Entry(type, isMember ? $"{type}: {fields[0].TrimStart()}" : type, fields[1..]);
        }
    }

    private sealed record Entry(string Type, string Name, string[] Facts);
}
