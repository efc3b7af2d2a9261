using System.Threading.Channels;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

public sealed class OncePerTermTests
{
    [Theory]
    [InlineData("session")]
    [InlineData("request")]
    public async Task With_RunOncePerTerm_a_service_that_returned_runs_again_only_in_the_next_term(string end)
    {
        await using var fixture = new FakeFixture();
        FakeClient client = fixture.NewClient();
        await using Migration service = await StartAsync(client, failures: 0);
        LeaderTerm first = await service.NextRunAsync();

        await using ILeaderLatch other = fixture.NewClient().CreateLeaderLatch("/leaders/once");
        using (var brief = new CancellationTokenSource(TimeSpan.FromMilliseconds(100)))
            await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await other.WaitForLeadershipAsync(brief.Token));
        Assert.True(await first.ConfirmAsync());
        if (end == "session")
            client.ExpireSession();
        else
            await other.RequestHandoverAsync();

        Assert.True((await service.NextRunAsync()).FencingToken > first.FencingToken);
        await service.StopAsync(CancellationToken.None).WaitAsync(Hang.Limit);
        Assert.Empty(fixture.Tree.Children("/leaders/once"));
    }

    [Fact]
    public async Task With_RunOncePerTerm_a_service_that_threw_is_still_retried()
    {
        await using var fixture = new FakeFixture();
        await using Migration service = await StartAsync(fixture.NewClient(), failures: 1);

        LeaderTerm failed = await service.NextRunAsync();

        Assert.True((await service.NextRunAsync()).FencingToken > failed.FencingToken);
    }

    private static async Task<Migration> StartAsync(FakeClient client, int failures)
    {
        // The clock is frozen, so the test would hang if the service waited for the grace period.
        var time = new FakeTimeProvider();
        ElectedServiceOptions options = new() { RunOncePerTerm = true, RestartDelay = TimeSpan.Zero, GracePeriod = TimeSpan.FromMinutes(1) };
        var service = new Migration(failures);
        service.Attach(new LeaderLatch(RecipeContext.Of(client), "/leaders/once", options), NullLogger.Instance, time, options);
        await service.StartAsync(CancellationToken.None);
        return service;
    }

    private sealed class Migration(int failures) : ElectedBackgroundService
    {
        private readonly Channel<LeaderTerm> _runs = Channel.CreateUnbounded<LeaderTerm>();
        private int _failures = failures;

        public Task<LeaderTerm> NextRunAsync() => _runs.Reader.ReadAsync().AsTask().WaitAsync(Hang.Limit);

        protected override async Task ExecuteAsync(LeaderTerm term, CancellationToken stoppingToken)
        {
            await _runs.Writer.WriteAsync(term, stoppingToken);
            if (_failures-- > 0)
                throw new InvalidOperationException("The migration failed.");
        }
    }
}
