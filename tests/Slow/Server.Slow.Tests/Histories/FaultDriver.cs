using Coordination.Testing;

namespace Coordination.Server.Tests.Histories;

/// <summary>Injects one fault at a time into an ensemble, and waits until all members serve again before the next one.</summary>
internal sealed class FaultDriver(EmbeddedEnsemble ensemble, int seed, MemberLog log)
{
    private readonly Random _random = new(seed);
    private bool _hasBegun;

    public async Task NextAsync(CancellationToken cancellationToken)
    {
        EmbeddedMember leader = await ensemble.WaitForLeaderAsync(cancellationToken).AsTask().WaitAsync(Hang.Limit, cancellationToken);
        bool isFirst = !_hasBegun;
        _hasBegun = true;
        EmbeddedMember victim = !isFirst && _random.Next(3) == 0 ? ensemble.Members[_random.Next(ensemble.Members.Count)] : leader;
        int what = isFirst ? 0 : _random.Next(5);
        log.Note($"fault {what} for {victim.Id}");
        switch (what)
        {
            case 0:
                await ensemble.KillAsync(victim.Id);
                await PauseAsync(300, cancellationToken);
                await ensemble.RestartAsync(victim.Id, cancellationToken);
                break;
            case 1:
                // The pause may or may not be long enough for the other members to time out.
                await ensemble.PauseAsync(victim.Id, cancellationToken);
                await PauseAsync(1_500, cancellationToken);
                await ensemble.ResumeAsync(victim.Id);
                break;
            case 2:
                await ensemble.PartitionAsync([victim.Id], [.. ensemble.Members.Where(member => member != victim).Select(static member => member.Id)]);
                await PauseAsync(1_500, cancellationToken);
                await ensemble.HealAsync();
                break;
            case 3:
                await ensemble.StopAsync(victim.Id, cancellationToken);
                await ensemble.RestartAsync(victim.Id, cancellationToken);
                break;
            default:
                foreach (EmbeddedMember member in ensemble.Members)
                    await ensemble.KillAsync(member.Id);
                foreach (EmbeddedMember member in ensemble.Members)
                    await ensemble.RestartAsync(member.Id, cancellationToken);
                break;
        }

        foreach (EmbeddedMember member in ensemble.Members)
            await ensemble.WaitForMemberAsync(member.Id, cancellationToken).AsTask().WaitAsync(Hang.Limit, cancellationToken);
        await PauseAsync(400, cancellationToken);
    }

    /// <summary>Waits for a random time to vary the fault's timing, not to wait for an event.</summary>
    private Task PauseAsync(int atMost, CancellationToken cancellationToken) => Task.Delay(_random.Next(atMost), cancellationToken);
}
