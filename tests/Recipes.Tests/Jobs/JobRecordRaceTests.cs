using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using static Coordination.Recipes.Tests.JobApplication;

namespace Coordination.Recipes.Tests;

/// <summary>Another client acts while a write of a job's record is in flight.</summary>
public sealed class JobRecordRaceTests : IAsyncLifetime
{
    private RequestLog _clients = null!;
    private JobStore _store = null!;

    private ScheduledJobManager Operator => new(_clients.Other);

    public async ValueTask InitializeAsync()
    {
        _clients = await RequestLog.StartAsync();
        _store = new(RecipeContext.Of(_clients.Client), new ZnodePath(StatePath).Parent);
        await _clients.Other.CreateAsync(_store.Path, default, new() { PersistentParents = true });
        var record = new JobRecord(JobRecord.CurrentVersion, "0 0 * * *", []) { Last = Start, Attempts = new([]) };
        await _store.UpdateAsync(holder: null, _ => record, Cancellation);
    }

    public ValueTask DisposeAsync() => _clients.DisposeAsync();

    [Fact]
    public async Task An_instance_cannot_claim_an_occurrence_once_its_lock_is_broken()
    {
        await using IDistributedLockHandle handle = await _clients.Client.CreateLock(_store.LockPath).AcquireAsync();
        ZnodePath holder = handle.HolderPath!.Value;
        Task breaking = _clients.Proxy.BeforeRequestAsync(OpCode.Multi, StatePath, () => _clients.Other.DeleteAsync(holder).AsTask());

        await Assert.ThrowsAsync<SessionLostException>(() => _store.UpdateAsync(handle, Claim, Cancellation));

        await breaking;
        Assert.Equal(Start, (await ReadAsync()).Last);
    }

    [Fact]
    public async Task An_instance_keeps_a_pause_that_overtakes_its_write()
    {
        await using IDistributedLockHandle handle = await _clients.Client.CreateLock(_store.LockPath).AcquireAsync();
        Task pausing = _clients.Proxy.BeforeRequestAsync(OpCode.Multi, StatePath, () => Operator.PauseAsync(Name));

        await Task.WhenAll(pausing, _store.UpdateAsync(handle, Claim, Cancellation));

        JobRecord record = await ReadAsync();
        Assert.True(record.Paused);
        Assert.Equal(Start.AddDays(1), record.Last);
    }

    [Fact]
    public async Task A_trigger_keeps_a_pause_that_overtakes_it()
    {
        Task pausing = _clients.Proxy.BeforeRequestAsync(OpCode.SetData, StatePath, () => Operator.PauseAsync(Name));

        await Task.WhenAll(pausing, new ScheduledJobManager(_clients.Client).TriggerAsync(Name));

        Assert.True(await ReadAsync() is { Paused: true, Triggered: true });
    }

    [Fact]
    public async Task A_rerun_keeps_a_pause_that_overtakes_it()
    {
        Task pausing = _clients.Proxy.BeforeRequestAsync(OpCode.Multi, StatePath, () => Operator.PauseAsync(Name));

        await Task.WhenAll(pausing, new ScheduledJobManager(_clients.Client).RerunAsync(Name, Start));

        Assert.True(await ReadAsync() is { Paused: true, Attempts.Pending.Count: 1 });
    }

    private static JobRecord Claim(JobRecord? record) => record! with { Last = Start.AddDays(1) };

    private async Task<JobRecord> ReadAsync() =>
        JobRecord.Parse((await _clients.Other.TryGetAsync(StatePath))!, await _clients.Other.TryGetAsync(_store.AttemptsPath));
}
