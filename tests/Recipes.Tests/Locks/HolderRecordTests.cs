using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes.Tests;

/// <summary>What a holder's znode says about its work, and what a release request leaves of it.</summary>
public sealed class HolderRecordTests : IAsyncLifetime
{
    private const string Path = "/locks/shows/7";

    private RequestLog _log = null!;

    public static TheoryData<ContenderNaming> Namings => [.. Enum.GetValues<ContenderNaming>()];

    public async ValueTask InitializeAsync() => _log = await RequestLog.StartAsync();

    public ValueTask DisposeAsync() => _log.DisposeAsync();

    [Theory]
    [MemberData(nameof(Namings))]
    public async Task A_holder_names_its_work_also_while_a_release_request_is_pending(ContenderNaming naming)
    {
        const string Name = "POST /a b;timeout=1 _c_x/{id:regex(^%41$)}\n😀";
        IDistributedLock mutex = _log.Client.CreateLock(Path, new() { Naming = naming, MaximumHoldTime = TimeSpan.FromHours(1) });
        using LockScope scope = LockScope.Enter(holder: null);
        scope.Work = new(LockWorkKind.Request, Name);
        await using IDistributedLockHandle handle = await mutex.AcquireAsync(TimeSpan.FromMinutes(2));
        LockContender holder = (await mutex.InspectAsync()).Holder!;

        Assert.Equal(new(LockWorkKind.Request, Name) { Timeout = TimeSpan.FromMinutes(2), MaximumHoldTime = TimeSpan.FromHours(1) }, holder.Work);
        Assert.Equal((RecipeContext.DefaultIdentity, "Coordination.Recipes.Tests", false), (holder.Identity, holder.Application, holder.IsReleaseRequested));

        Assert.True(await mutex.RequestReleaseAsync());

        Assert.Equal(holder with { IsReleaseRequested = true }, (await mutex.InspectAsync()).Holder);
        await RecipeFixture.UntilCancelledAsync(handle.ReleaseRequestedToken);
    }

    [Fact]
    public async Task A_custom_identity_is_stored_as_it_is()
    {
        using LockScope scope = LockScope.Enter(holder: null);
        scope.Work = new(LockWorkKind.Job, "report");

        await using IDistributedLockHandle handle = await _log.Client.CreateLock(Path, new() { Identity = "mine" }).AcquireAsync();

        Assert.Equal("mine", (await _log.Other.TryGetAsync(handle.HolderPath!.Value))!.ReadText());
    }

    [Theory]
    [MemberData(nameof(Namings))]
    public async Task A_release_request_keeps_a_custom_identity(ContenderNaming naming)
    {
        IDistributedLock mutex = _log.Client.CreateLock(Path, new() { Naming = naming, Identity = "nightly backup" });
        await using IDistributedLockHandle handle = await mutex.AcquireAsync();

        Assert.True(await mutex.RequestReleaseAsync());

        Assert.Equal(("nightly backup", true), (await mutex.InspectAsync()).Holders.Select(static one => (one.Identity, one.IsReleaseRequested)).Single());
        await RecipeFixture.UntilCancelledAsync(handle.ReleaseRequestedToken);
    }

    [Fact]
    public async Task A_holder_that_may_be_Curators_gets_the_release_signal_alone()
    {
        Znode holder = await _log.Other.CreateAsync(
            $"{Path}/_c_{Guid.Empty}-lock-", "192.0.2.1"u8.ToArray(), new() { Kind = CreateKind.EphemeralSequential, CreateParents = true });

        Assert.True(await _log.Client.CreateLock(Path).RequestReleaseAsync());

        Assert.Equal("__REVOKE__", (await _log.Other.TryGetAsync(holder.Path))!.ReadText());
    }

    [Theory]
    [InlineData("")]
    [InlineData("192.0.2.1")]
    [InlineData("web-1/412 application=Shop _c_3f2504e0-4f89-11d3-9a0c-0305e82c3301")]
    [InlineData("web-1/412 _c_job=report and more")]
    public void Other_data_names_no_work(string data) => Assert.Null(WorkMarker.Read(data));

    [Fact]
    public void Limits_that_are_not_numbers_are_ignored() =>
        Assert.Equal(new(LockWorkKind.Request, "%zz"), WorkMarker.Read("a _c_request=%zz;timeout=-1;limit=99999999999999999999"));

    [Fact]
    public async Task A_lock_that_a_job_takes_names_the_job_only_during_its_run()
    {
        await using var application = new JobApplication();
        await application.StartAsync(_log.Other, "* * * * *");
        await JobApplication.UntilAsync(_log.Other, static job => job.Instances == 1);
        await new ScheduledJobManager(_log.Other).TriggerAsync(JobApplication.Name);
        JobAttempt attempt = await application.NextAsync();

        Assert.Equal("job report", (await WorkInAsync(attempt.Flow))?.ToString());

        attempt.End.SetResult();
        await JobApplication.UntilAsync(_log.Other, static job => job.Runs[0].Outcome == ScheduledJobOutcome.Succeeded);
        Assert.Null(await WorkInAsync(attempt.Flow));
    }

    private async Task<LockWork?> WorkInAsync(ExecutionContext flow)
    {
        ExecutionContext.Restore(flow);
        IDistributedLock mutex = _log.Client.CreateLock(Path);
        await using IDistributedLockHandle handle = await mutex.AcquireAsync();
        return (await mutex.InspectAsync()).Holder!.Work;
    }
}
