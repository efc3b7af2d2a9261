using System.Collections.Concurrent;
using System.Diagnostics;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server.Tests.Histories;

namespace Coordination.Proof.Tests.Sdk;

/// <summary>Deletes, re-creates and sets one znode, so that its versions repeat. A call that takes effect twice is not linearizable.</summary>
internal sealed class RegisterWorkload() : Workload("registers")
{
    public const string Prefix = "/register-";

    private readonly ConcurrentQueue<HistoryOperation> _history = new();
    private int _register;
    private long _lastValue;

    /// <summary>Starts a separate history, so that an earlier delete with an unknown outcome cannot explain a repeated one.</summary>
    public void UseNextZnode() => Interlocked.Increment(ref _register);

    public override Task<IEnumerable<string>> CheckAsync(ICoordinationClient client) => Task.FromResult(
        from part in SearchChecker.Components([.. _history])
        let verdict = SearchChecker.Check(part)
        where verdict != SearchVerdict.Linearizable
        select $"{verdict}\n  {string.Join("\n  ", part)}");

    protected override async Task StepAsync(ProxiedClient client, Random random, CancellationToken stop)
    {
        int register = Volatile.Read(ref _register);
        Znode? znode = await ReadAsync(client.Client, register, isLinearizable: random.Next(4) == 0, stop);
        StepKind change = random.Next(5) == 0 ? StepKind.Set : StepKind.Delete;
        await RecordAsync(client, new(change, register, Interlocked.Increment(ref _lastValue), znode?.Stat.Version ?? 0));

        // This create reveals a repeated delete. It also ensures that a resent write usually finds a new znode with version 0.
        await RecordAsync(client, new(StepKind.Create, register, Interlocked.Increment(ref _lastValue)));
    }

    private async Task RecordAsync(ProxiedClient client, Step step)
    {
        HistoryOperation write = new(client.Proxies[0].Port, [step]) { Called = Stopwatch.GetTimestamp() };
        try
        {
            (ErrorCode error, int version) = await WriteAsync(client.Client, step);
            _history.Enqueue(write with { Returned = Stopwatch.GetTimestamp(), Error = error, Versions = [version] });
        }
        catch (OutcomeUnknownException)
        {
            _history.Enqueue(write);
        }

        if (CountStep() % (SearchChecker.MaxComponent / 4) == 0)
            UseNextZnode();
    }

    private static async Task<(ErrorCode Error, int Version)> WriteAsync(CoordinationClient client, Step step)
    {
        ZnodePath path = $"{Prefix}{step.Register}";
        byte[] data = BitConverter.GetBytes(step.Value);
        try
        {
            return step.Kind switch
            {
                StepKind.Create => (ErrorCode.Ok, (await client.CreateAsync(path, data)).Stat.Version),
                StepKind.Set => (ErrorCode.Ok, (await client.SetAsync(path, data, step.Expected)).Version),
                _ => (await client.DeleteAsync(path, step.Expected) ? ErrorCode.Ok : ErrorCode.NoNode, -1),
            };
        }
        catch (CoordinationException e) when (e.Code is ErrorCode.NoNode or ErrorCode.NodeExists or ErrorCode.BadVersion)
        {
            return (e.Code, -1);
        }
    }

    private async Task<Znode?> ReadAsync(CoordinationClient client, int register, bool isLinearizable, CancellationToken stop)
    {
        ZnodePath path = $"{Prefix}{register}";
        if (!isLinearizable)
            return await client.TryGetAsync(path, stop);

        long called = Stopwatch.GetTimestamp();
        Znode? znode = await client.TryGetLinearizableAsync(path, stop);
        _history.Enqueue(new(0, null)
        {
            Register = register,
            IsSynced = true,
            Called = called,
            Returned = Stopwatch.GetTimestamp(),
            Error = znode is null ? ErrorCode.NoNode : ErrorCode.Ok,
            Value = znode is null ? 0 : BitConverter.ToInt64(znode.Data.Span),
            Versions = [znode?.Stat.Version ?? -1],
        });
        return znode;
    }
}
