using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Server.Tests.Hosting.Isolation;
using Coordination.Testing;

namespace Coordination.Server.Tests.Memory;

public sealed class FullTreeTests
{
    [Theory]
    [InlineData(CreateKind.Persistent)]
    [InlineData(CreateKind.Ephemeral)]
    public async Task Locks_elections_and_service_registration_still_work_when_another_application_fills_the_tree_to_its_limit(CreateKind kind)
    {
        await using IsolationRun run = new(new() { Configuration = new Dictionary<string, string> { ["coordination.memoryLimitInKb"] = "1024" } });
        (_, MemberProcess follower, _) = await run.ServeAllAsync();
        await using var filler = CoordinationClient.Create($"{run.Ensemble.ConnectionString}/filler");
        await using var other = CoordinationClient.Create($"{follower.ConnectionString}/shop");
        await other.CreateAsync("/settings", cancellationToken: Cancellation);

        // Each attempt also creates a parent. Keep filling the tree long after the first rejected write.
        List<CoordinationException> rejections = [];
        for (int i = 0; rejections.Count < 2000; i++)
        {
            try
            {
                await filler.CreateAsync($"/{i}/value", new byte[500], new() { Kind = kind, CreateParents = true }, Cancellation);
            }
            catch (CoordinationException e) when (e.Code == ErrorCode.NotReadOnly)
            {
                rejections.Add(e);
            }
        }

        // A full tree keeps some space in reserve, and each session may use only part of it. Together these lock znodes exceed that part,
        // so the loop succeeds only if each release frees its space.
        for (int i = 0; i < 200; i++)
            await (await other.CreateLock("/locks/orders/1").AcquireAsync(Hang.Limit, Cancellation)).DisposeAsync();
        await using IServiceRegistration service = other.RegisterService(new() { Name = "orders", Id = "1", Port = 1 });
        await using ILeaderLatch latch = other.CreateLeaderLatch("/leaders/scheduler");
        await using LeaderTerm term = await latch.WaitForLeadershipAsync(Cancellation).AsTask().WaitAsync(Hang.Limit, Cancellation);
        await run.WaitAsync(async () => await other.ExistsAsync("/services/orders/1", Cancellation) is not null, "the service is not registered");

        await using var newcomer = CoordinationClient.Create($"{follower.ConnectionString}/new");
        CoordinationException noChroot =
            await Assert.ThrowsAsync<CoordinationException>(async () => await newcomer.CreateAsync("/a", cancellationToken: Cancellation));
        Assert.All([rejections[0], noChroot], static e => Assert.Matches("memory limit.*disk.*read-only", e.Message));
    }
}
