using System.Globalization;

namespace Coordination.Testing;

/// <summary>Chooses the seed of a randomized test.</summary>
public static class TestSeed
{
    /// <summary>The environment variable that sets the seed, to repeat a failed run.</summary>
    public const string Variable = "COORDINATION_SEED";

    /// <summary>The seed from <see cref="Variable"/>. The default is 1, or a random seed at the <c>full</c> test scale.</summary>
    public static int Value { get; } = Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } text
        ? int.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture)
        : TestScale.Of(quick: 1, middle: 1, full: Random.Shared.Next(1 << 24));
}
