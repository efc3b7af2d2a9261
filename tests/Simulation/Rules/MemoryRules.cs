using Coordination.Protocol;
using Coordination.Server.Operations;
using Coordination.Server.Replication;
using Coordination.Server.Tree;
using Coordination.Simulation.Clients;
using Coordination.Simulation.Ensemble;

namespace Coordination.Simulation.Rules;

/// <summary>The rules of a run with a memory limit: the tree stays within its budget, and only writes that do not fit are refused.</summary>
internal sealed class MemoryRules(SimulatedCluster cluster, MemoryBudget budget)
{
    private const int IdentityBytes = 41;

    // The bytes by which the leader's memory estimate may exceed the model's. The model ignores ACLs, but the leader counts a new ACL once
    // per write in flight.
    private const int AclBytes = 2500;

    // The size of the tree before the first transaction, including the member list.
    private long _emptyTreeBytes;

    /// <summary>The index of the operation that the leader has refused for lack of memory; -1 if there is none.</summary>
    public static int RefusedPart(TransactionRecord record) =>
        (record is MultiTransaction multi ? multi.Records : [record]).ToList()
        .FindIndex(static part => part is ErrorTransaction { Code: ErrorCode.NotReadOnly });

    /// <summary>Checks that a request rejected for lack of memory really does not fit. Call it before the model rolls it back.</summary>
    /// <param name="request">The request.</param>
    /// <param name="bytesBefore">The size of the model's tree before the request.</param>
    public void Refused(Request request, long bytesBefore)
    {
        long bytes = cluster.Model.Tree.MemoryBytes;
        if (request.Outcome.Error != ErrorCode.Ok)
            throw new ViolationException("M2", $"{request} is refused for lack of memory instead of {request.Outcome.Error}");
        if (bytes <= bytesBefore && request.Code != OpCode.SetAcl)
            throw new ViolationException("M2", $"{request} is refused for lack of memory, but does not grow the tree");
        if (_emptyTreeBytes + bytes + IdentityBytes + (cluster.Plan.HidesZnodes ? AclBytes : 0) <= budget.TreeBytes)
            throw new ViolationException("M2", $"{request} is refused, but needs only {_emptyTreeBytes + bytes} of {budget.TreeBytes} bytes");
        cluster.Probes.Hit(request.Parts is null ? "growth-refused" : "multi-growth-refused");
    }

    /// <summary>Checks that a server's tree is within the memory budget.</summary>
    public void AfterIteration(SimulatedServer server)
    {
        DataTree tree = server.Replica!.State.Tree;
        if (server.Replica.LastProcessed == Zxid.Zero)
            _emptyTreeBytes = Math.Max(_emptyTreeBytes, tree.MemoryBytes);

        // Exclude the ensemble identity, which the leader writes even if the tree is full.
        if (server.IsServing && tree.MemoryBytes - IdentityBytes > budget.TreeBytes)
            throw new ViolationException("M1", $"{server} has a tree of {tree.MemoryBytes} bytes, but its budget is {budget.TreeBytes}");
    }
}
