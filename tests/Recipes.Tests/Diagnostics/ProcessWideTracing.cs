namespace Coordination.Recipes.Tests;

/// <summary>
/// Tests whose activity listener samples the whole process run alone. A traced acquisition writes other data and sends other requests.
/// </summary>
[CollectionDefinition(nameof(ProcessWideTracing), DisableParallelization = true)]
public sealed class ProcessWideTracing;
