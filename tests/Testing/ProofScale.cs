using System.Globalization;

namespace Coordination.Testing;

/// <summary>
/// How much a proof does. The variable <c>COORDINATION_PROOF</c> is <c>quick</c> (the default, for <c>dotnet test</c> and <c>.ci/run</c>),
/// <c>middle</c> (<c>eng/test-full.sh</c>) or <c>full</c> (<c>eng/prove.sh</c>).
/// </summary>
public static class ProofScale
{
    /// <summary>The variable that selects the scale.</summary>
    public const string Variable = "COORDINATION_PROOF";

    /// <summary>Whether the scale in force is more than the quick one.</summary>
    public static bool HasMore => Of(0, 1, 1) == 1;

    /// <summary>Picks the count of the scale in force.</summary>
    /// <param name="quick">Count for every run.</param>
    /// <param name="middle">Count for the full suite.</param>
    /// <param name="full">Count for the whole proof.</param>
    /// <returns>One of the three.</returns>
    /// <exception cref="InvalidOperationException">The variable holds an unknown word.</exception>
    public static int Of(int quick, int middle, int full) => Environment.GetEnvironmentVariable(Variable) switch
    {
        null or "" or "quick" => quick,
        "middle" => middle,
        "full" => full,
        var other => throw new InvalidOperationException($"{Variable}={other}: quick, middle or full is expected."),
    };

    /// <summary>How long a randomised run may go on. At the full scale only its count ends it.</summary>
    /// <param name="seconds">The budget below the full scale.</param>
    /// <returns>The budget, or <see cref="TimeSpan.MaxValue"/>.</returns>
    public static TimeSpan Budget(int seconds) => Of(0, 0, 1) == 1 ? TimeSpan.MaxValue : TimeSpan.FromSeconds(seconds);

    /// <summary>As <see cref="Of"/>, but a variable of the proof's own, if set, decides.</summary>
    /// <param name="variable">For example <c>COORDINATION_KILL_ROUNDS</c>.</param>
    /// <param name="quick">Count for every run.</param>
    /// <param name="middle">Count for the full suite.</param>
    /// <param name="full">Count for the whole proof.</param>
    /// <returns>The variable's number, or one of the three.</returns>
    public static int Of(string variable, int quick, int middle, int full) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
            ? int.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture)
            : Of(quick, middle, full);
}
