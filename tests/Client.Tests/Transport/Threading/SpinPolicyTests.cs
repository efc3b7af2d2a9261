namespace Coordination.Client.Tests;

/// <summary>Tests when the I/O thread busy-waits for a response instead of sleeping.</summary>
public sealed class SpinPolicyTests
{
    private readonly SpinPolicy _policy = new();

    [Fact]
    public void Each_consecutive_spin_wait_without_a_response_doubles_the_backoff()
    {
        int[] expected = [0, 1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 1024, 1024];

        int[] pauses = [.. expected.Select(_ => PauseAfter(inTime: false))];

        Assert.True(new SpinPolicy().ShouldSpin());
        Assert.Equal(expected, pauses);
    }

    [Fact]
    public void A_spin_wait_that_receives_a_response_resets_the_backoff()
    {
        for (int i = 0; i < 20; i++)
            PauseAfter(inTime: false);

        Assert.Equal(0, PauseAfter(inTime: true));
        Assert.Equal(0, PauseAfter(inTime: false));
    }

    [Fact]
    public void The_client_spin_waits_only_if_its_only_pending_request_is_a_read()
    {
        var pending = new PendingRequests();
        Assert.False(pending.IsSingleRead);

        pending.Add(Requests.Exists("/a", "/a"), TimeSpan.Zero);
        Assert.True(pending.IsSingleRead);
        pending.Add(Requests.Delete("/a", null, "/a"), TimeSpan.Zero);
        Assert.False(pending.IsSingleRead);
        pending.Remove();
        Assert.False(pending.IsSingleRead);
    }

    private int PauseAfter(bool inTime)
    {
        _policy.Record(inTime);
        int pause = 0;
        while (!_policy.ShouldSpin())
            pause++;
        return pause;
    }
}
