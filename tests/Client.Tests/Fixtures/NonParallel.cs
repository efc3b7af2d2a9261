namespace Coordination.Client.Tests;

/// <summary>A test collection that never runs in parallel with others, for tests that observe or block the whole process.</summary>
[CollectionDefinition(nameof(NonParallel), DisableParallelization = true)]
public sealed class NonParallel;
