namespace Coordination.Fuzz.Tests;

/// <summary>Thrown when the fuzzer finds an input that violates one of the rules that it checks.</summary>
internal sealed class FuzzFailure(string rule, string detail) : Exception($"{rule}: {detail}")
{
    /// <summary>
    /// The violated rule, without details of the frame. The fuzzer compares this text to recognize the same failure while it minimizes the
    /// input.
    /// </summary>
    public string Rule { get; } = rule;
}
