namespace Coordination.Sdk.Slow.Tests;

/// <summary>Tests that measure or block the whole process, and real-time safety tests, run without other tests in parallel.</summary>
[CollectionDefinition(nameof(Exclusive), DisableParallelization = true)]
public sealed class Exclusive;
