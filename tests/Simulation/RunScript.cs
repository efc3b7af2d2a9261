using Coordination.Server.Consensus;
using Coordination.Server.Replication;

namespace Coordination.Simulation;

/// <summary>
/// Configures a run in which a test sends the requests and checks the replies. The model is disabled, because it knows only the requests of
/// simulated clients. All other invariants are checked.
/// </summary>
/// <param name="Replica">Changes the options of each replica.</param>
/// <param name="Consensus">Changes the consensus options of each server.</param>
internal sealed record RunScript(Func<ReplicaOptions, ReplicaOptions> Replica, Func<ZabOptions, ZabOptions> Consensus);
