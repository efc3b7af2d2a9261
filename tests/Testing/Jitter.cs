using System.Diagnostics.Tracing;
using System.Reflection;
using Xunit;
using Xunit.v3;

namespace Coordination.Testing;

/// <summary>
/// Pauses threads at random for a few milliseconds, as a busy machine does. This exposes tests that wait for one side and assume that the
/// other side has caught up. It does nothing unless <c>COORDINATION_JITTER</c> is 1.
/// </summary>
public static class Jitter
{
    private const int LongestPause = 5;

    // One in this many opportunities becomes a pause. The odds drop once the allowance is used up, so that long tests still finish.
    private const int ReplyOdds = 2;
    private const int Odds = 8;
    private const int OddsAfterAllowance = 256;
    private const int PausesPerTest = 1000;

    // A paused thread must not keep other continuations from overtaking it.
    private const int PoolThreads = 8;

    private static readonly Lock Gate = new();
    private static Random? _random;
    private static ContinuationListener? _listener;
    private static int _allowance;

    public static bool IsOn { get; } = Environment.GetEnvironmentVariable("COORDINATION_JITTER") == "1";

    /// <summary>Blocks the current thread briefly, or returns at once.</summary>
    public static void Pause() => Pause(Odds);

    /// <summary>Pauses more often, so that a client behind a proxy lags behind the other clients.</summary>
    internal static void PauseReply() => Pause(ReplyOdds);

    internal static void BeginTest()
    {
        if (!IsOn)
            return;

        TestContext.Current.TestOutputHelper?.WriteLine($"Jitter is on, with {TestSeed.Variable}={TestSeed.Value}.");
        lock (Gate)
        {
            _allowance = PausesPerTest;
            _random ??= new(TestSeed.Value);
            _listener ??= new();
        }
    }

    private static void Pause(int odds)
    {
        if (IsOn && NextPause(odds) is > 0 and int milliseconds)
            Thread.Sleep(milliseconds);
    }

    private static int NextPause(int odds)
    {
        lock (Gate)
        {
            if (_random?.Next(_allowance > 0 ? odds : OddsAfterAllowance) != 0)
                return 0;
            _allowance--;
            return _random.Next(1, LongestPause + 1);
        }
    }

    /// <summary>
    /// Pauses before tasks and continuations anywhere in the process. The runtime raises its events on the thread that is about to queue or
    /// run them, so the product needs no hook.
    /// </summary>
    private sealed class ContinuationListener : EventListener
    {
        private const EventKeywords TaskTransfer = (EventKeywords)0x1;
        private const EventKeywords SynchronousWork = (EventKeywords)0x20;

        public ContinuationListener()
        {
            ThreadPool.GetMinThreads(out int workers, out int completionPorts);
            ThreadPool.SetMinThreads(Math.Max(workers, PoolThreads), completionPorts);
        }

        protected override void OnEventSourceCreated(EventSource eventSource)
        {
            if (eventSource.Name == "System.Threading.Tasks.TplEventSource")
                EnableEvents(eventSource, EventLevel.Informational, TaskTransfer | SynchronousWork);
        }

        protected override void OnEventWritten(EventWrittenEventArgs eventData)
        {
            if (eventData.EventName is "TaskScheduled" or "TraceSynchronousWorkBegin")
                Pause();
        }
    }
}

/// <summary>Applies <see cref="Jitter"/> to an assembly's tests. <c>tests/Directory.Build.props</c> adds it to the fast projects.</summary>
[AttributeUsage(AttributeTargets.Assembly)]
public sealed class JitterAttribute : BeforeAfterTestAttribute
{
    /// <inheritdoc/>
    public override void Before(MethodInfo methodUnderTest, IXunitTest test) => Jitter.BeginTest();
}
