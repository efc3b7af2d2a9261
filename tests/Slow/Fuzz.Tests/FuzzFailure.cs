namespace Coordination.Fuzz.Tests;

/// <summary>Thrown when a frame violates a rule.</summary>
internal sealed class FuzzFailure(string rule, string detail) : Exception($"{rule}: {detail}")
{
    /// <summary>The rule's description. It does not depend on the frame, so shrinking can recognize the same failure.</summary>
    public string Rule { get; } = rule;
}
