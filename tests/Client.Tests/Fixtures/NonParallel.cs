namespace Coordination.Client.Tests;

/// <summary>A collection that runs without parallelism, for tests that observe or block the whole process.</summary>
[CollectionDefinition(nameof(NonParallel), DisableParallelization = true)]
public sealed class NonParallel;
