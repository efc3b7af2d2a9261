using System.Globalization;

namespace Coordination.Testing;

/// <summary>
/// Selects how much work long-running tests do. The variable <c>COORDINATION_PROOF</c> is <c>quick</c> (the default),
/// <c>middle</c> (<c>eng/test-full.sh</c>) or <c>full</c> (<c>COORDINATION_PROOF=full eng/test-full.sh</c>).
/// </summary>
public static class TestScale
{
    public const string Variable = "COORDINATION_PROOF";

    /// <summary>Returns the argument that matches the scale selected by <c>COORDINATION_PROOF</c>.</summary>
    /// <exception cref="InvalidOperationException">The variable has an unknown value.</exception>
    public static int Of(int quick, int middle, int full) => Environment.GetEnvironmentVariable(Variable) switch
    {
        null or "" or "quick" => quick,
        "middle" => middle,
        "full" => full,
        var other => throw new InvalidOperationException($"{Variable} must be quick, middle or full, but is '{other}'."),
    };

    /// <summary>Returns the time limit of a randomized test, which is unlimited if the scale is <c>full</c>.</summary>
    public static TimeSpan Budget(int seconds) => Of(0, 0, 1) == 1 ? TimeSpan.MaxValue : TimeSpan.FromSeconds(seconds);

    /// <summary>
    /// Returns the count for the current scale, unless an environment variable such as <c>COORDINATION_KILL_ROUNDS</c> overrides it.
    /// </summary>
    public static int Of(string variable, int quick, int middle, int full) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
            ? int.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture)
            : Of(quick, middle, full);
}
