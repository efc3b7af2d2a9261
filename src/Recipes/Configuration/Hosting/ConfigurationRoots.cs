using Coordination.Protocol;

namespace Coordination.Recipes;

internal static class ConfigurationRoots
{
    private const string Shared = "application";

    /// <summary>Returns the result of <see cref="Of"/> as validated paths.</summary>
    /// <exception cref="InvalidOperationException">One of them is not a valid path.</exception>
    public static ZnodePath[] PathsOf(CoordinationConfigurationSource source)
    {
        if (ZnodePath.Violation(source.Root) is { } reason)
            throw new InvalidOperationException(OneLine($"The configuration root '{source.Root}' is not a valid znode path: {reason}."));
        if (Of(source).FirstOrDefault(static path => ZnodePath.Violation(path) is not null) is { } broken)
            throw new InvalidOperationException(OneLine($"ApplicationName and Profiles produce the invalid znode path '{broken}'."));
        if (RolloutPaths.IsReserved(source.Root))
            throw new InvalidOperationException(OneLine(
                $"The configuration root '{source.Root}' is reserved for rollout status and history."));
        return [.. Of(source).Select(static path => (ZnodePath)path)];
    }

    /// <summary>Lists the znodes whose subtrees the source reads.</summary>
    /// <returns>The paths, in order of precedence. A later one overrides an earlier one.</returns>
    public static IEnumerable<string> Of(CoordinationConfigurationSource source)
    {
        if (source.Layout != ConfigurationLayout.SpringCloud)
            return [source.Root];

        string root = source.Root.TrimEnd('/');
        string[] names = source.ApplicationName is null or Shared ? [Shared] : [Shared, source.ApplicationName];
        return names.SelectMany(name => source.Profiles.Select(profile => $"{root}/{name},{profile}").Prepend($"{root}/{name}"));
    }
}
