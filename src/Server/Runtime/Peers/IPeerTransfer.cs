using Coordination.Protocol;
using Coordination.Server.Consensus;

namespace Coordination.Server.Runtime.Peers;

internal enum TransferStep
{
    /// <summary>Another slice is ready.</summary>
    More,

    /// <summary>No data is available yet.</summary>
    Waiting,

    /// <summary>The last slice was written.</summary>
    Done,

    /// <summary>The transfer has failed, and the link must be closed.</summary>
    Failed,

    /// <summary>The snapshot has run out of memory, and the link must be closed.</summary>
    Overflowed,
}

/// <summary>Synchronizes a learner in slices, so that other work continues in between. Called only on the event loop.</summary>
internal interface IPeerTransfer : IDisposable
{
    /// <summary>Appends a slice of about <paramref name="bytes"/> bytes to <paramref name="output"/>.</summary>
    TransferStep Fill(FrameBuffer output, int bytes);

    /// <summary>Notifies the consensus core that the transfer is complete.</summary>
    void ReportSent(ZabPeer peer, PeerLink link);
}
