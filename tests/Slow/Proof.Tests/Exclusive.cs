namespace Coordination.Proof.Tests;

/// <summary>
/// The collection of tests that must run alone: those that measure or block the whole process, and real-time safety checks.
/// </summary>
[CollectionDefinition(nameof(Exclusive), DisableParallelization = true)]
public sealed class Exclusive;
