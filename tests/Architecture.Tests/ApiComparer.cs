using Coordination.Testing;
using Microsoft.CodeAnalysis;

namespace Coordination.Architecture.Tests;

/// <summary>Finds the changes that break a program written against a released <see cref="ApiListing"/>, and have no upgrade step.</summary>
internal static class ApiComparer
{
    public static IEnumerable<string> Breaks(IEnumerable<string> released, IAssemblySymbol assembly, ShownNames upgradeSteps)
    {
        // Include inherited members, because moving a member to a base class or removing an override breaks no caller.
        Dictionary<string, ApiEntry> current = ApiEntry.Parse(ApiListing.Of(assembly, withInherited: true)).ToDictionary(static entry => entry.Name);
        return from type in ApiEntry.Parse(released).GroupBy(static entry => entry.Type)
               from before in current.ContainsKey(type.Key) ? [.. type] : Representatives([.. type])
               where !upgradeSteps.Contains(before.ShortName)
               from change in Changes(before, current.GetValueOrDefault(before.Name))
               select $"{before.Name}: {change}. {NameListing.Remedy(before.ShortName)}";
    }

    /// <summary>A removed type stands for its members. Programs do not name a class of extension methods, so those stand for it.</summary>
    private static ApiEntry[] Representatives(ApiEntry[] type) =>
        type.Any(static entry => entry.Facts.Contains("extension")) ? type[1..] : type[..1];

    private static IEnumerable<string> Changes(ApiEntry before, ApiEntry? after)
    {
        if (after is null)
        {
            yield return "removed";
            yield break;
        }

        foreach (string lost in before.Facts.Except(after.Facts).Where(static fact => !fact.StartsWith('!')))
            yield return $"lost '{lost}'";

        bool hasSubtypes = before.Facts.Contains(ApiListing.Inheritable);
        foreach (string added in after.Facts.Except(before.Facts).Where(static fact => fact.StartsWith('!')))
        {
            if (hasSubtypes || !added.StartsWith(ApiListing.MustImplement, StringComparison.Ordinal))
                yield return $"new restriction '{added[1..]}'";
        }
    }
}
