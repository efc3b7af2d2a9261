namespace Coordination.Recipes.Tests;

/// <summary>
/// Tests with a process-wide activity listener must run alone, because tracing changes the data and requests of other tests' locks.
/// So must tests of metrics that cover the whole process, and tests that set its environment name.
/// </summary>
[CollectionDefinition(nameof(ProcessWideTracing), DisableParallelization = true)]
public sealed class ProcessWideTracing;
