namespace Coordination.Client.Tests;

/// <summary>Tests that observe or block the whole process run alone.</summary>
[CollectionDefinition(nameof(Alone), DisableParallelization = true)]
public sealed class Alone;
