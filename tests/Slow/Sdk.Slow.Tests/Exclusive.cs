namespace Coordination.Sdk.Slow.Tests;

/// <summary>Tests that must run alone, because they measure or block the whole process or depend on real time.</summary>
[CollectionDefinition(nameof(Exclusive), DisableParallelization = true)]
public sealed class Exclusive;
