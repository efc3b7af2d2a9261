using Coordination.Server.Consensus;

namespace Coordination.Server.Storage;

internal interface ILogStore
{
    /// <summary>Whether the log has grown enough since the last <see cref="Roll"/> to trigger a snapshot.</summary>
    bool IsSnapshotDue { get; }

    /// <summary>Writes transactions and makes them durable.</summary>
    /// <exception cref="DiskException">Fatal: the log accepts no further writes.</exception>
    void AppendAndFlush(LogBatch batch);

    /// <summary>Ends the current log file.</summary>
    void Roll();
}
