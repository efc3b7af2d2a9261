namespace Coordination.Server.Runtime.Persistence;

/// <summary>Work that the log thread does between two entries.</summary>
/// <param name="AfterEntries">How many entries of the batch precede it.</param>
/// <param name="Do">Does the work durably, and posts its result to the loop.</param>
internal readonly record struct LogCommand(int AfterEntries, Action Do);
