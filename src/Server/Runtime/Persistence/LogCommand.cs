namespace Coordination.Server.Runtime.Persistence;

/// <summary>An action that the log thread runs between writing two log entries.</summary>
/// <param name="AfterEntries">How many entries of the batch are written before the action runs.</param>
/// <param name="Do">The action. It makes its own changes durable, and posts its result to the event loop.</param>
internal readonly record struct LogCommand(int AfterEntries, Action Do);
