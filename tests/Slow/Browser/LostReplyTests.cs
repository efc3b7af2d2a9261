using System.Buffers.Binary;
using Coordination.Protocol;
using Coordination.Testing;
using static Microsoft.Playwright.Assertions;

namespace Coordination.Browser.Tests;

/// <summary>Cuts the connection while a write is in flight, so the instance never receives the reply.</summary>
public sealed class LostReplyTests(Chromium chromium)
{
    [Fact]
    public async Task Elected_instance_stays_elected_when_a_write_gets_no_reply()
    {
        await using CoordinationProcess server = await CoordinationProcess.StartAsync();
        await using FaultProxy proxy = FaultProxy.Start(server.ConnectionString);
        await using Board leader = await Board.JoinAsync(chromium, proxy.ConnectionString);
        await leader.SeesAsync("leader-badge", Board.Elected);
        await using Board standby = await Board.JoinAsync(chromium, server.ConnectionString);
        await Expect(standby["participants"].Locator("li")).ToHaveCountAsync(2);

        // Only the elected instance increments the counter, so a second increment proves that the lost reply did not end its term.
        int counts = 0;
        TaskCompletionSource countedAgain = new(TaskCreationOptions.RunContinuationsAsynchronously);
        proxy.Filter = frame =>
        {
            if (!IsCount(frame))
                return FrameVerdict.Forward;
            if (Interlocked.Increment(ref counts) == 1)
                return FrameVerdict.Cut;
            countedAgain.TrySetResult();
            return FrameVerdict.Forward;
        };
        await countedAgain.Task.WaitAsync(Hang.Limit, TestContext.Current.CancellationToken);
        await standby.SeesAsync("leader", leader.Name);
    }

    private static bool IsCount(ProxiedFrame frame) =>
        frame is { Direction: FrameDirection.ToServer, Number: > 1 }
        && BinaryPrimitives.ReadInt32BigEndian(frame.Body.Span[sizeof(int)..]) == (int)OpCode.Multi
        && frame.Body.Span.IndexOf("/liveboard/counter"u8) >= 0;
}
