using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Tree;

namespace Coordination.Server.Runtime.Peers;

/// <summary>The operations on the replicated state that <see cref="PeerIO"/> needs. Called only on the event loop.</summary>
internal interface IMemberState
{
    Zxid LastProcessed { get; }

    /// <summary>Starts a snapshot for a learner. Returns null while another snapshot is in progress.</summary>
    TreeSnapshot? TryBeginSnapshot();

    /// <summary>Abandons the snapshot that is being written and prevents new ones, because the data files are about to change.</summary>
    void SuspendSnapshots();

    void AllowSnapshots();

    /// <summary>Disconnects the clients before a second tree is loaded. It needs their memory, and installing it would disconnect them.</summary>
    void DisconnectClients();

    /// <summary>Replaces the tree with the state that is now on disk.</summary>
    void Replace(RecoveredState state);
}
