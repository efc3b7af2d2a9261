using System.Net;
using Coordination.Server.Configuration;
using Coordination.Server.Consensus;
using Coordination.Server.Network;
using Coordination.Server.Network.Ensemble;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Clients;

namespace Coordination.Server.Runtime;

/// <content>The members that any thread can call. They reach the loop's state only through the mailbox.</content>
internal sealed partial class ReplicaLoop
{
    /// <inheritdoc cref="LoopLifetime.Faulted"/>
    public Task<Exception> Faulted => _lifetime.Faulted;

    /// <summary>The quorum port and the connection to the leader. Null on a standalone server.</summary>
    public LearnerTransport? Learners => _member?.Learners;

    /// <inheritdoc/>
    public void Accepted(ClientConnection connection) => Post(new LoopInput(LoopInputKind.Accepted, connection));

    /// <inheritdoc/>
    public void Readable(ClientConnection connection) => Post(new LoopInput(LoopInputKind.Readable, connection));

    /// <inheritdoc/>
    public void Writable(ClientConnection connection) => Post(new LoopInput(LoopInputKind.Writable, connection));

    /// <inheritdoc/>
    public void Refused(IPEndPoint remoteAddress, ConnectionLimit limit)
    {
        _dependencies.Metrics.ConnectionRefused();
        _dependencies.Log.ConnectionRefused(remoteAddress, limit);
    }

    /// <inheritdoc/>
    public void OutOfDescriptors() => _dependencies.Log.OutOfDescriptors();

    /// <inheritdoc/>
    public void AcceptFailed(string reason) => _dependencies.Log.AcceptFailed(reason);

    /// <inheritdoc/>
    public void HandshakeFailed(IPEndPoint remoteAddress, string reason)
    {
        _dependencies.Metrics.HandshakeFailed();
        _dependencies.Log.HandshakeFailed(remoteAddress, reason);
    }

    /// <inheritdoc/>
    public void Failed(Exception reason) => Post(new LoopInput(LoopInputKind.Fault, reason));

    /// <summary>Stops at once: connections are aborted, and nothing more is acknowledged.</summary>
    public void Kill() => Failed(new OperationCanceledException("The server was killed."));

    /// <summary>Runs a consensus input, such as an election notification, on the loop.</summary>
    public void PostToMember(Action<ZabPeer> input) => Post(new LoopInput(LoopInputKind.Member, () => input(_replica.Ensemble!)));

    /// <summary>Closes the links to the members that the <see cref="LinkGate"/> now blocks.</summary>
    public void CutBlocked() => PostToMember(_ => _member!.Peers.Traffic.CutBlocked());

    /// <summary>Runs a function on the loop, where it can use the replica. Its exceptions go to the caller and do not fail the loop.</summary>
    /// <exception cref="InvalidOperationException">The server has stopped or failed.</exception>
    public async Task<T> CallAsync<T>(Func<Replica, ClientTraffic, T> call)
    {
        if (Faulted.IsCompleted || _lifetime.Disposed.IsCompleted)
            throw _lifetime.EndedException();

        TaskCompletionSource<T> result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(new LoopInput(LoopInputKind.Call, (Action)Run));
        await Task.WhenAny(result.Task, _lifetime.Disposed).ConfigureAwait(false);
        return result.Task.IsCompleted ? await result.Task.ConfigureAwait(false) : throw _lifetime.EndedException();

        void Run()
        {
            try
            {
                result.TrySetResult(_lifetime.HasEnded ? throw _lifetime.EndedException() : call(_replica, _traffic));
            }
            catch (Exception e)
            {
                result.TrySetException(e);
            }
        }
    }

    /// <summary>Transfers leadership, and waits until this member serves clients again as a follower.</summary>
    /// <param name="successor">The new leader. Null selects the first follower that can take over without an election.</param>
    /// <param name="timeout">How long to wait.</param>
    /// <param name="time">The clock for the timeout.</param>
    /// <returns>The outcome. It is empty after a timeout, if the server has stopped, or if it won the next election itself.</returns>
    public async Task<HandOverOutcome> HandOverAsync(long? successor, TimeSpan timeout, TimeProvider time)
    {
        Task<HandOverOutcome> outcome = await CallAsync((_, _) => _member!.TransferLeadership(successor)).ConfigureAwait(false);
        await Task.WhenAny(outcome, Faulted, _lifetime.Disposed, Task.Delay(timeout, time)).ConfigureAwait(false);
        return outcome.IsCompletedSuccessfully ? await outcome.ConfigureAwait(false) : default;
    }

    /// <summary>Stops gracefully: answers the requests that were read, makes them durable and closes the connections.</summary>
    /// <param name="cancellationToken">Stops waiting for clients and the disk, and aborts the connections.</param>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        Post(new LoopInput(LoopInputKind.Call, (Action)_lifetime.BeginStop));
        await using CancellationTokenRegistration registration =
            cancellationToken.Register(() => Post(new LoopInput(LoopInputKind.Call, (Action)_lifetime.ForceStop)));
        await Task.WhenAny(_lifetime.Drained, Faulted);
    }
}
