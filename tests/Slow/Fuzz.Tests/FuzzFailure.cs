namespace Coordination.Fuzz.Tests;

/// <summary>Thrown when a frame violates a rule.</summary>
internal sealed class FuzzFailure(string rule, string detail) : Exception($"{rule}: {detail}")
{
    /// <summary>
    /// The violated rule. The text is the same for every frame, so the shrinker can tell whether a smaller input fails the same way.
    /// </summary>
    public string Rule { get; } = rule;
}
