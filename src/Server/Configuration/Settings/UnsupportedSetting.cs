namespace Coordination.Server.Configuration;

/// <summary>An Apache ZooKeeper key that this server does not implement.</summary>
/// <param name="Pattern">A key. A final <c>*</c> matches any text, and a final <c>.N</c> matches a dot and a number.</param>
/// <param name="Reason">The explanation for the operator.</param>
/// <param name="Harmless">
/// The values that match what the server does anyway, separated by commas. <c>no</c> and <c>false</c> are harmless too, unless the list
/// contains <c>true</c> without them.
/// </param>
internal sealed record UnsupportedSetting(string Pattern, string Reason, string Harmless = "")
{
    /// <summary>The condition under which a refused key prevents the start. Null means always.</summary>
    public RejectionCondition? Condition { get; init; }

    /// <summary>Whether the pattern matches a key without the prefix <c>zookeeper.</c>.</summary>
    public bool Covers(string key) => Matches(Pattern, key);

    /// <summary>Whether the pattern matches the name of an environment variable.</summary>
    public bool CoversVariable(string name) => Matches(ServerSetting.EnvironmentName(Pattern), name);

    /// <summary>Whether a value needs neither a warning nor a refusal.</summary>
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

/// <summary>Limits a refusal to the configurations in which the key matters.</summary>
/// <param name="Holds">Whether the key matters, given the other settings and its value.</param>
/// <param name="Otherwise">The reason in the warning if it does not.</param>
internal sealed record RejectionCondition(Func<CoordinationServerOptions, string, bool> Holds, string Otherwise);
