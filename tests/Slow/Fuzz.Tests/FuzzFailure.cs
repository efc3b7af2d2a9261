namespace Coordination.Fuzz.Tests;

/// <summary>A frame violated a rule.</summary>
/// <param name="rule">The rule's description. It does not depend on the frame, so shrinking can recognize the same failure.</param>
/// <param name="detail">The observed values.</param>
internal sealed class FuzzFailure(string rule, string detail) : Exception($"{rule}: {detail}")
{
    /// <summary>The rule's description. It does not depend on the frame, so shrinking can recognize the same failure.</summary>
    public string Rule { get; } = rule;
}
