using Coordination.Protocol;
using Coordination.Server;
using Coordination.Server.Tests.Histories;
using Coordination.Testing;

namespace Coordination.Proof.Tests.Sdk;

/// <summary>Injects every kind of fault, in a random order and with random victims and durations.</summary>
internal sealed class SdkFaults(EmbeddedEnsemble ensemble, ProxiedClient[] clients, Random random, MemberLog log)
{
    private static readonly OpCode[] Writes = [OpCode.Create2, OpCode.SetData, OpCode.Delete, OpCode.Multi];

    public async Task RunAsync(RegisterWorkload registers, HolderWorkload[] exclusive, CancellationToken stop)
    {
        FaultDriver members = new(ensemble, random.Next(), log);
        Func<Task>[] faults =
        [
            .. Times(8, () => LoseAsync(FrameDirection.ToClient, OpCode.Delete, RegisterWorkload.Prefix, stop)),
            .. Times(3, () => LoseAsync(FrameDirection.ToClient, OpCode.SetData, RegisterWorkload.Prefix, stop)),
            .. Times(4, () => LoseAsync(FrameDirection.ToClient, Pick(Writes), "/", stop)),
            .. Times(4, () => LoseAsync(FrameDirection.ToServer, Pick(Writes), "/", stop)),
            .. Times(3, () => members.NextAsync(stop)),
            () => SilenceAsync(stop),
            () => RestartAsync(stop),
            () => Pick(exclusive).PauseHolderAsync(),
        ];
        random.Shuffle(faults);
        foreach (Func<Task> fault in faults)
        {
            registers.UseNextZnode();
            await fault().WaitAsync(Hang.Limit, stop);
        }
    }

    private static IEnumerable<Func<Task>> Times(int count, Func<Task> fault) => Enumerable.Repeat(fault, count);

    private T Pick<T>(IReadOnlyList<T> choices) => choices[random.Next(choices.Count)];

    /// <summary>Loses a request or its reply, and keeps the client disconnected while the others continue.</summary>
    private async Task LoseAsync(FrameDirection direction, OpCode type, string prefix, CancellationToken stop)
    {
        ProxiedClient victim = Pick(clients);
        log.Note($"lose {type} of {prefix} {direction} for session {victim.Client.Session.Id:x}");
        await victim.LoseAsync(direction, type, prefix);
        await Task.Delay(random.Next(20, 80), stop);
        victim.Heal();
        await victim.Client.ConnectAsync(stop);
    }

    /// <summary>Holds back the traffic between one member and all clients, and delivers it late.</summary>
    private async Task SilenceAsync(CancellationToken stop)
    {
        int member = random.Next(ensemble.Members.Count);
        log.Note($"silence {ensemble.Members[member]}");
        foreach (ProxiedClient client in clients)
            client.Proxies[member].BlackHole();
        await Task.Delay(random.Next(500, 2_500), stop);
        foreach (ProxiedClient client in clients)
            client.Heal();
    }

    private async Task RestartAsync(CancellationToken stop)
    {
        // Prefer a member that has a client, which then receives the stop notice.
        int used = Pick(clients).Proxies.FindIndex(static proxy => proxy.OpenConnections > 0);
        EmbeddedMember member = ensemble.Members[Math.Max(used, 0)];
        log.Note($"restart {member}");
        await ensemble.StopAsync(member.Id, stop);
        await ensemble.RestartAsync(member.Id, stop);
        await ensemble.WaitForMemberAsync(member.Id, stop);
    }
}
