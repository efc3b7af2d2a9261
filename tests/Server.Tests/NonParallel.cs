namespace Coordination.Server.Tests;

/// <summary>The collection for tests that observe or block the whole process. They do not run in parallel with other tests.</summary>
[CollectionDefinition(nameof(NonParallel), DisableParallelization = true)]
public sealed class NonParallel;
