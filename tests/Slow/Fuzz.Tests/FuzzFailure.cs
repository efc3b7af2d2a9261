namespace Coordination.Fuzz.Tests;

/// <summary>Thrown when a frame violates a rule.</summary>
internal sealed class FuzzFailure(string rule, string detail) : Exception($"{rule}: {detail}")
{
    /// <summary>The violated rule. It has no details of the frame, so the shrinker can use it to recognize the same failure.</summary>
    public string Rule { get; } = rule;
}
