using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Failures;

/// <summary>Sends requests to two locked endpoints while a member is frozen or killed.</summary>
internal sealed class SilentMemberTable(string[] only) : FailureTable(
    "silent", only, "A member falls silent (target: no failure, at most 2.5 s)",
    "System", "Fault", "Application's member", "Failed requests", "Longest request (s)")
{
    private const int MaxRounds = 300;
    private const int HealthyRounds = 10;

    private static readonly Fault[] Faults =
    [
        new("follower", "A follower freezes", IsLeader: false, IsKill: false),
        new("leader", "The leader freezes", IsLeader: true, IsKill: false),
        new("kill", "The leader is killed", IsLeader: true, IsKill: true),
    ];

    public override async Task MeasureAsync(Deployment coordination, Deployment apache)
    {
        foreach (Deployment deployment in new[] { coordination, apache })
        {
            Fault[] faults = [.. Faults.Where(fault => IsChosen(deployment, fault.Key))];
            if (faults.Length == 0)
                continue;
            using Application application = deployment.Start("locks");
            foreach (Fault fault in faults)
                await MeasureFaultAsync(deployment, application, fault);
        }
    }

    private async Task MeasureFaultAsync(Deployment deployment, Application application, Fault fault)
    {
        ServerProcess member = deployment.AwaitMember(fault.IsLeader);
        bool hasBystander = fault is { IsLeader: true, IsKill: false };
        Instance[] instances = await application.PlaceAsync(hasBystander ? [member, deployment.AwaitMember(isLeader: false)] : [member]);
        await Task.WhenAll(instances.Select(SendUntilHealthyAsync));

        Action inject = fault.IsKill ? member.Kill : member.Pause;
        Action repair = fault.IsKill ? member.Relaunch : member.Resume;
        inject();
        Reply[][] results = await Task.WhenAll(instances.Select(SendUntilHealthyAsync));
        repair();
        deployment.Ensemble.AwaitLeader();
        foreach ((int index, Reply[] replies) in results.Index())
        {
            int failed = replies.Count(static reply => reply.Failed);
            double longest = replies.Max(static reply => reply.Seconds);
            CountFailures(deployment, failed);
            Add(
                deployment.IsApache ? null : failed == 0 && longest <= 2.5,
                deployment.Name, fault.Title, index == 0 ? "That member" : "A healthy follower", $"{failed}", Table.Number(longest));
        }
    }

    /// <summary>Sends at a fixed rate, without waiting for responses, until a second's requests have all been answered promptly.</summary>
    public static async Task<Reply[]> SendUntilHealthyAsync(Instance instance)
    {
        List<Task<Reply[]>> rounds = [];
        using var timer = new PeriodicTimer(Instance.Interval);
        int healthy = 0;
        while (healthy < HealthyRounds && rounds.Count < MaxRounds)
        {
            Task<Reply[]> round = Task.WhenAll(
                instance.SendAsync($"/require/{Instance.NewLockName()}"), instance.SendAsync($"/lock/{Instance.NewLockName()}/0"));
            rounds.Add(round);
            await timer.WaitForNextTickAsync();
            bool isHealthy = round.IsCompleted && !(await round).Any(static reply => reply.Failed);
            healthy = isHealthy ? healthy + 1 : 0;
        }

        return [.. (await Task.WhenAll(rounds)).SelectMany(static replies => replies)];
    }

    private sealed record Fault(string Key, string Title, bool IsLeader, bool IsKill);
}
