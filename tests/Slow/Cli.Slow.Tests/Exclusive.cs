namespace Coordination.Cli.Slow.Tests;

/// <summary>
/// Tests that must run alone, because they have a real deadline. That includes each test that starts the production application, which
/// must load its configuration within 10 s and run a job every 2 s.
/// </summary>
[CollectionDefinition(nameof(Exclusive), DisableParallelization = true)]
public sealed class Exclusive;
