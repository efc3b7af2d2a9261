namespace Coordination.Server.Configuration;

/// <summary>An Apache ZooKeeper key that this server does not implement.</summary>
/// <param name="Pattern">A key. A final <c>*</c> matches any text, and a final <c>.N</c> matches a dot and a number.</param>
/// <param name="Harmless">
/// Comma-separated values that cause no warning or error, because they ask for what this server does anyway. The values <c>no</c> and
/// <c>false</c> are also harmless, unless the list contains <c>true</c>.
/// </param>
internal sealed record UnsupportedSetting(string Pattern, string Reason, string Harmless = "")
{
    /// <summary>The condition under which a refused key prevents the start. Null means always.</summary>
    public RejectionCondition? Condition { get; init; }

    /// <summary>Whether the pattern matches a key without the prefix <c>zookeeper.</c>.</summary>
    public bool Covers(string key) => Matches(Pattern, key);

    /// <summary>Whether the pattern matches the name of an environment variable.</summary>
    public bool CoversVariable(string name) => Matches(ServerSetting.EnvironmentName(Pattern), name);

    public bool IsHarmless(string value)
    {
        string[] harmless = Harmless.Split(',');
        return (value.Length > 0 && harmless.Contains(value, StringComparer.OrdinalIgnoreCase))
            || (Setting.IsNo(value) && !harmless.Contains("true"));
    }

    private static bool Matches(string pattern, string name) => pattern switch
    {
        [.., '*'] => name.AsSpan().StartsWith(pattern.AsSpan()[..^1]),
        [.., '.' or '_', 'N'] => name.Length >= pattern.Length && name.AsSpan().TrimEnd("0123456789").SequenceEqual(pattern.AsSpan()[..^1]),
        _ => name == pattern,
    };
}

/// <summary>The condition under which an unsupported key prevents startup.</summary>
/// <param name="Holds">Whether to reject the key, given the other settings and the key's value.</param>
/// <param name="Otherwise">The reason to give in the warning if the key is not rejected.</param>
internal sealed record RejectionCondition(Func<CoordinationServerOptions, string, bool> Holds, string Otherwise);
