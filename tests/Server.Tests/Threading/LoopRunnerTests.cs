using System.Threading.Channels;
using Coordination.Server.Network;
using Coordination.Server.Tests.Hosting;
using Coordination.Server.Threading;
using Coordination.Testing;

namespace Coordination.Server.Tests.Threading;

public sealed class LoopRunnerTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1000)]
    public async Task Wake_that_arrives_as_a_loop_iteration_ends_triggers_another_iteration(int spin)
    {
        LinuxOnly.Require();
        MonotonicClock clock = new(TimeProvider.System);
        TaskCompletionSource again = new(TaskCreationOptions.RunContinuationsAsynchronously);
        int iterations = 0;
        PollingThread runner = new(clock, TimeSpan.FromMicroseconds(spin));
        runner.Start(RunIteration, () => { });
        runner.Wake(brief: false);
        await again.Task.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        runner.Dispose();

        bool RunIteration()
        {
            // Another thread calls Wake after the iteration has finished its work, but before it has returned to the runner.
            if (++iterations == 1)
            {
                Thread poster = new(() => runner.Wake(brief: false));
                poster.Start();
                poster.Join();
            }
            else
            {
                again.TrySetResult();
            }

            return false;
        }
    }

    [Fact]
    public async Task Loop_thread_that_is_replaced_during_an_iteration_exits_after_that_iteration()
    {
        LinuxOnly.Require();
        MonotonicClock clock = new(TimeProvider.System);
        using ManualResetEventSlim continues = new();
        Channel<Thread> iterations = Channel.CreateUnbounded<Thread>();
        PollingThread runner = new(clock);
        int count = 0;
        runner.Start(RunIteration, () => { });
        runner.Wake(brief: false);
        Thread first = await NextAsync();
        runner.ReplaceThread();
        Thread second = await NextAsync();
        Assert.NotSame(first, second);

        continues.Set();
        Assert.True(first.Join(Hang.Limit));
        runner.Wake(brief: false);
        Assert.Same(second, await NextAsync());
        runner.Dispose();

        bool RunIteration()
        {
            iterations.Writer.TryWrite(Thread.CurrentThread);
            if (Interlocked.Increment(ref count) == 1)
                continues.Wait(Hang.Limit);
            return false;
        }

        Task<Thread> NextAsync() => iterations.Reader.ReadAsync(TestContext.Current.CancellationToken).AsTask().WaitAsync(Hang.Limit);
    }

    [Fact]
    public async Task Exception_on_the_polling_thread_is_reported_and_the_thread_continues()
    {
        LinuxOnly.Require();
        using PollingThread thread = new(new MonotonicClock(TimeProvider.System));
        Channel<string> received = Channel.CreateUnbounded<string>();
        thread.Attach((_, _) => { }, failure => received.Writer.TryWrite(failure.Message));
        thread.Run(() => throw new IOException("command"));
        thread.Run(() => thread.RunLater(0, () => throw new IOException("timer")));
        thread.Start(() => false, () => { });
        Assert.Equal("command", await NextAsync());
        Assert.Equal("timer", await NextAsync());
        thread.Run(() => received.Writer.TryWrite("alive"));
        Assert.Equal("alive", await NextAsync());

        Task<string> NextAsync() => received.Reader.ReadAsync(TestContext.Current.CancellationToken).AsTask().WaitAsync(Hang.Limit);
    }

    [Fact]
    public void Timer_that_fires_early_is_set_again()
    {
        ManualTimerTime time = new();
        PostingThreadRunner runner = new(new MonotonicClock(time));
        runner.Start(RunIteration, () => runner.Wake(brief: false));
        runner.Wake(brief: false);
        Assert.Equal(1, time.TimesSet);

        time.Milliseconds = 996;
        time.Fire();
        Assert.Equal(2, time.TimesSet);
        runner.Dispose();

        bool RunIteration()
        {
            runner.WakeAt(1000);
            return false;
        }
    }

    /// <summary>A clock with one timer, which the test fires manually.</summary>
    private sealed class ManualTimerTime : TimeProvider, ITimer
    {
        private Action? _ring;

        public long Milliseconds { get; set; }

        public int TimesSet { get; private set; }

        public override long TimestampFrequency => 1000;

        public override long GetTimestamp() => Milliseconds;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _ring = () => callback(state);
            return this;
        }

        public void Fire() => _ring!();

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            TimesSet++;
            return true;
        }

        public void Dispose()
        {
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
