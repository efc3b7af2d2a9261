using Coordination.Bench.Reporting;

namespace Coordination.Bench.Failures;

/// <summary>Kills one of a service's three instances, and calls the service until that instance's session is due to expire.</summary>
internal sealed class CrashedServiceTable(string[] only) : FailureTable(
    "service", only, "A called instance crashes (target: no failure)", "System", "The caller uses", "Failed calls of 200", "Longest call (s)")
{
    private const int Calls = 200;

    public override async Task MeasureAsync(Deployment coordination, Deployment apache)
    {
        Caller[] all =
        [
            new(coordination, "caller", "`AddServiceDiscovery()`"),
            new(coordination, "resilient-caller", "The same after `AddStandardResilienceHandler()`"),
            new(coordination, "handler-caller", "`AddCoordinationServiceDiscovery()`"),
            new(apache, "caller", "`ServiceProvider` with `noteError`"),
        ];
        Caller[] callers = [.. all.Where(caller => IsChosen(caller.Deployment, caller.Role))];
        List<Application> victims = [];
        List<Application> survivors = [];
        List<Instance> instances = [];
        try
        {
            foreach (IGrouping<Deployment, Caller> group in callers.GroupBy(static caller => caller.Deployment))
            {
                victims.Add(group.Key.Start("service"));
                survivors.Add(group.Key.Start("service"));
                await survivors[^1].AddAsync("service");
                foreach (Caller caller in group)
                    instances.Add(await survivors[^1].AddAsync(caller.Role));
            }

            await Task.WhenAll(instances.Select(ReachAllAsync));
            victims.ForEach(static victim => victim.Kill());
            foreach ((Caller caller, Reply[] replies) in callers.Zip(await Task.WhenAll(instances.Select(CallAsync))))
            {
                int failed = replies.Count(static reply => reply.Failed);
                CountFailures(caller.Deployment, failed);
                Add(
                    caller.Deployment.IsApache ? null : failed == 0,
                    caller.Deployment.Name, caller.Title, $"{failed}", Table.Number(replies.Max(static reply => reply.Seconds)));
            }
        }
        finally
        {
            foreach (Application application in victims.Concat(survivors))
                application.Dispose();
        }
    }

    /// <summary>Calls until all three instances have answered, which shows that the caller uses the one that will be killed.</summary>
    private static async Task ReachAllAsync(Instance caller)
    {
        HashSet<string> ports = [];
        for (int call = 0; ports.Count < 3; call++)
        {
            if (call == Calls)
                throw new InvalidOperationException($"The caller reaches only {ports.Count} of three instances.");
            await Task.Delay(Instance.Interval);
            if ((await caller.SendAsync("/call")).Body is { } port)
                ports.Add(port);
        }
    }

    private static Task<Reply[]> CallAsync(Instance caller) => Task.WhenAll(Enumerable.Range(0, Calls).Select(async call =>
    {
        await Task.Delay(call * Instance.Interval);
        return await caller.SendAsync("/call");
    }));

    private sealed record Caller(Deployment Deployment, string Role, string Title);
}
