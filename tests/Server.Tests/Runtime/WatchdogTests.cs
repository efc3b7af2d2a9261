using Coordination.Server.Runtime;
using Coordination.Server.Runtime.Persistence;
using Coordination.Server.Storage;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Server.Tests.Runtime;

public sealed class WatchdogTests : IDisposable
{
    private readonly FakeLogger _log = new();
    private readonly Loop _loop = new();
    private readonly TaskCompletionSource _stop = new();
    private readonly Watchdog _watchdog;
    private string? _diskWait;
    private bool _hasExited;

    public WatchdogTests() => _watchdog = new(_log, () => _diskWait, new ProcessEnd(_stop.Task, static () => { }, _ => _hasExited = true));

    public void Dispose() => _watchdog.Dispose();

    [Fact]
    public void Time_in_which_a_thread_waits_for_the_disk_does_not_count()
    {
        _watchdog.Watch(_loop);
        _diskWait = "the disk stalls";
        Assert.False(ExitsWithin(600));
        _diskWait = null;
        Assert.False(ExitsWithin(59));
        Assert.True(ExitsWithin(1));
    }

    [Fact]
    public void Slow_iterations_and_idle_time_do_not_add_up()
    {
        _watchdog.Watch(_loop);
        for (_loop.Iteration = 1; _loop.Iteration < 5; _loop.Iteration++)
            Assert.False(ExitsWithin(59));
        _loop.Iteration = null;
        Assert.False(ExitsWithin(600));
    }

    [Fact]
    public void Recovery_has_no_time_limit_until_a_stop_is_requested()
    {
        Assert.False(ExitsWithin(600));
        _stop.SetResult();
        Assert.True(ExitsWithin(25));
    }

    [Fact]
    public async Task Hang_of_a_hosted_server_is_only_logged()
    {
        using Watchdog hosted = new(_log, static () => null, end: null);
        hosted.Watch(_loop);
        for (int i = 0; i < 100; i++)
            hosted.Check();

        await Eventually.HoldsAsync(() => _log.Collector.Count >= 2, static () => "The hang was not logged.");
        Assert.Equal([110, 110], _log.Collector.GetSnapshot().Select(static record => record.Id.Id));
    }

    [Fact]
    public void Watched_disk_leaves_no_call_to_a_default_implementation()
    {
        using TempDirectory directory = new();
        using IDiskFile file = new WatchedDisk(PhysicalDisk.Instance).Open(directory.Combine("file"), DiskOpenMode.Create);

        Assert.DoesNotContain(
            typeof(WatchedDisk).GetInterfaceMap(typeof(IDisk)).TargetMethods.Concat(file.GetType().GetInterfaceMap(typeof(IDiskFile)).TargetMethods),
            static method => method.DeclaringType!.IsInterface);
    }

    private bool ExitsWithin(int seconds)
    {
        for (int i = 0; i < seconds; i++)
            _watchdog.Check();
        return _hasExited;
    }

    private sealed class Loop : IWatchedLoop
    {
        public int? Iteration { get; set; } = 1;

        public LoopInputKind LastInput => LoopInputKind.Readable;

        public Exception? Failure => null;

        public void Wake()
        {
        }
    }
}
