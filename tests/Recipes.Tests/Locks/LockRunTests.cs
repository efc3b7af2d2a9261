using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NSubstitute;
using NSubstitute.Extensions;

namespace Coordination.Recipes.Tests;

public abstract class LockRunContract(RecipeFixture fixture) : RecipeContract(fixture)
{
    private IDistributedLockProvider Locks => _one.CreateLockProvider();

    private IDistributedLock Other => _two.CreateLockProvider().CreateLock("job");

    [Fact]
    public async Task RunAsync_holds_the_lock_while_the_callback_runs_and_releases_it_afterward()
    {
        int result = await Locks.RunAsync("job", async ct =>
        {
            await using IDistributedLockHandle? other = await Other.TryAcquireAsync(ct);
            return other is null ? 42 : 0;
        });

        Assert.Equal(42, result);
        Assert.Null((await Other.InspectAsync()).Holder);
    }

    [Fact]
    public async Task RunAsync_passes_a_handle_with_an_increasing_fencing_token()
    {
        List<long> tokens = [await Locks.RunAsync("job", TokenAsync), await Locks.RunAsync("job", Hang.Limit, TokenAsync)];
        await Locks.RunAsync("job", async (handle, ct) => tokens.Add(await TokenAsync(handle, ct)));
        await Locks.RunAsync("job", Hang.Limit, async (handle, ct) => tokens.Add(await TokenAsync(handle, ct)));

        Assert.Equal(4, tokens.Distinct().Count());
        Assert.Equal(tokens.Order(), tokens);

        // An anonymous method without a parameter list fits both kinds of work, and must not be ambiguous.
        Assert.Equal(42, await Locks.RunAsync("job", delegate { return Task.FromResult(42); }));

        static async Task<long> TokenAsync(IFenced handle, CancellationToken ct)
        {
            Assert.True(await handle.ConfirmAsync(ct));
            return handle.FencingToken;
        }
    }

    [Fact]
    public async Task RunAsync_releases_the_lock_and_rethrows_if_the_callback_throws()
    {
        var failure = new InvalidOperationException();

        Assert.Same(failure, await Assert.ThrowsAsync<InvalidOperationException>(() => Locks.RunAsync("job", _ => Task.FromException(failure))));
        Assert.Null((await Other.InspectAsync()).Holder);
    }

    [Fact]
    public async Task RunAsync_does_not_run_the_callback_if_acquiring_the_lock_times_out()
    {
        await using IDistributedLockHandle held = await Other.AcquireAsync();

        await Assert.ThrowsAsync<LockTimeoutException>(
            () => Locks.RunAsync("job", TimeSpan.Zero, static _ => Task.FromException(new InvalidOperationException())));
    }

    [Fact]
    public async Task Cancelling_RunAsync_cancels_the_callback_and_throws_with_the_callers_token()
    {
        using var cancel = new CancellationTokenSource();

        Task running = Locks.RunAsync("job", ct => Task.WhenAll(Task.Delay(Timeout.Infinite, ct), cancel.CancelAsync()), cancel.Token);

        OperationCanceledException thrown = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running.WaitAsync(Hang.Limit));
        Assert.Equal(cancel.Token, thrown.CancellationToken);
        Assert.Null((await Other.InspectAsync()).Holder);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Session_loss_throws_LockLostException_even_if_the_callback_ignores_cancellation(bool workThrows)
    {
        LockLostException lost = await Assert.ThrowsAsync<LockLostException>(() => Locks.RunAsync("job", async ct =>
        {
            await Fixture.EndSessionAsync(_one);
            await RecipeFixture.UntilCancelledAsync(ct);
            if (workThrows)
                ct.ThrowIfCancellationRequested();
        }));

        Assert.StartsWith("Lost the lock /locks/job while", lost.Message, StringComparison.Ordinal);
        Assert.Equal(workThrows, lost.InnerException is OperationCanceledException);
    }

    [Fact]
    public Task RunAsync_throws_if_its_lock_znode_was_deleted_even_if_the_client_has_not_noticed_yet() =>
        Assert.ThrowsAsync<LockLostException>(() => Locks.RunAsync(
            "job", async ct => await _two.DeleteAsync((await Other.InspectAsync(ct)).Holder!.Path, cancellationToken: CancellationToken.None)));
}

public sealed class LockRunOnEmbeddedServerTests() : LockRunContract(new EmbeddedFixture());

public sealed class LockRunWithStandardRequestsTests() : LockRunContract(new EmbeddedFixture(isStandard: true));

public sealed class LockRunInMemoryTests() : LockRunContract(new FakeFixture())
{
    [Fact]
    public async Task RunAsync_succeeds_if_the_session_is_lost_while_the_lock_is_being_released()
    {
        var client = (FakeClient)_one;
        var outage = new TaskCompletionSource();
        client.Outage = outage.Task;
        client.BeforeGuaranteedDelete = () => Task.Run(client.NoticeLoss);

        Assert.Equal(42, await client.CreateLockProvider().RunAsync("job", static _ => Task.FromResult(42)));
        outage.SetResult();
    }

    [Fact]
    public async Task RunAsync_works_with_a_mock_handle_that_has_only_HandleLostToken()
    {
        using var lost = new CancellationTokenSource();
        IDistributedLockHandle handle = Substitute.For<IDistributedLockHandle>();
        handle.HandleLostToken.Returns(lost.Token);
        IDistributedLockProvider locks = Substitute.For<IDistributedLockProvider>();
        locks.CreateLock("job").ReturnsForAll(new ValueTask<IDistributedLockHandle>(handle));

        Assert.Equal(42, await locks.RunAsync("job", static _ => Task.FromResult(42)));

        Task running = locks.RunAsync("job", ct => Task.WhenAll(Task.Delay(Timeout.Infinite, ct), lost.CancelAsync()));
        await Assert.ThrowsAsync<LockLostException>(() => running.WaitAsync(Hang.Limit));
    }

    /// <summary>A lambda that forgets its <c>await</c>, such as <c>async ct => SaveAsync(ct)</c>, has one of these result types.</summary>
    [Fact]
    public async Task RunAsync_rejects_a_callback_whose_result_is_an_unawaited_task()
    {
        IDistributedLockProvider locks = _one.CreateLockProvider();

        await RejectsAsync<Task>();
        await RejectsAsync<Task<int>>();
        await RejectsAsync<ValueTask>();
        await RejectsAsync<ValueTask<int>>();

        Task RejectsAsync<T>() => Assert.ThrowsAsync<ArgumentException>(
            "work", () => locks.RunAsync("job", static _ => Task.FromException<T>(new InvalidOperationException())));
    }
}

/// <summary>Tests the run-once-at-startup pattern from the documentation of locks.</summary>
public sealed class StartupWorkTests
{
    [Fact]
    public async Task App_instances_finish_starting_only_after_one_has_completed_the_startup_task()
    {
        await using EmbeddedServer server = await FrozenTime.StartServerAsync();
        int attempts = 0;
        int completed = 0;

        bool[] started = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(StartAsync))).WaitAsync(Hang.Limit);

        Assert.Equal((3, 2, 1), (started.Count(static one => one), attempts, completed));

        async Task<bool> StartAsync()
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
            builder.Configuration["ConnectionStrings:Coordination"] = $"{server.ConnectionString}/shop";
            builder.AddCoordination().UseTestClock();
            using IHost app = builder.Build();
            var client = app.Services.GetRequiredService<ICoordinationClient>();
            try
            {
                await app.Services.GetRequiredService<IDistributedLockProvider>().RunAsync("import-catalog", async ct =>
                {
                    ZnodePath done = "/startup/import-catalog-v1";
                    if (await client.ExistsAsync(done, ct) is not null)
                        return;

                    // The first attempt fails, so the next instance repeats the startup task.
                    if (Interlocked.Increment(ref attempts) == 1)
                        throw new InvalidDataException();
                    Interlocked.Increment(ref completed);
                    await client.CreateOrSetAsync(done, "done", ct);
                });
            }
            catch (InvalidDataException)
            {
                return false;
            }

            Assert.Equal(1, Volatile.Read(ref completed));
            await app.StartAsync();
            await app.StopAsync();
            return true;
        }
    }
}
