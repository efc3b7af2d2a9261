namespace Coordination.Bench.Ensembles;

/// <summary>
/// The Apache ensemble has stopped responding, which happens occasionally and invalidates the comparison. A stall of the Coordination
/// ensemble is a failure instead.
/// </summary>
internal sealed class ApacheStalledException(string message, Exception inner) : Exception(message, inner);
