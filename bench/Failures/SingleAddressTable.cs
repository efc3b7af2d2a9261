using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Failures;

/// <summary>Sends the requests of <see cref="SilentMemberTable"/> to an application that reaches all members through one address.</summary>
internal sealed class SingleAddressTable(string[] only) : FailureTable(
    "address", only, "One address for all members (target: no failure, at most 3 s)", "System", "Fault", "Failed requests", "Longest request (s)")
{
    private static readonly Fault[] Faults =
    [
        new("follower", "Its member, a follower, freezes", IsLeader: false, IsFirewall: false),
        new("leader", "Its member, the leader, freezes", IsLeader: true, IsFirewall: false),
        new("firewall", "A firewall forgets the connection", IsLeader: false, IsFirewall: true),
    ];

    public override async Task MeasureAsync(Deployment coordination, Deployment apache)
    {
        foreach (Deployment deployment in new[] { coordination, apache })
        {
            foreach (Fault fault in Faults.Where(fault => IsChosen(deployment, fault.Key)))
                await MeasureFaultAsync(deployment, fault);
        }
    }

    private async Task MeasureFaultAsync(Deployment deployment, Fault fault)
    {
        ServerProcess member = deployment.AwaitMember(fault.IsLeader);
        using Forwarder forwarder = new([.. deployment.Ensemble.Servers.OrderBy(server => server != member).Select(static server => server.EndPoint)]);
        using Application application = deployment.Start("locks", forwarder.Address);
        await SilentMemberTable.SendUntilHealthyAsync(application.First);

        Action inject = fault.IsFirewall ? forwarder.ForgetConnections : member.Pause;
        inject();
        Reply[] replies = await SilentMemberTable.SendUntilHealthyAsync(application.First);
        if (!fault.IsFirewall)
            member.Resume();
        deployment.Ensemble.AwaitLeader();

        int failed = replies.Count(static reply => reply.Failed);
        double longest = replies.Max(static reply => reply.Seconds);
        CountFailures(deployment, failed);
        Add(deployment.IsApache ? null : failed == 0 && longest <= 3, deployment.Name, fault.Title, $"{failed}", Table.Number(longest));
    }

    private sealed record Fault(string Key, string Title, bool IsLeader, bool IsFirewall);
}
