using Microsoft.Extensions.Time.Testing;

namespace Coordination.Recipes.Tests;

public sealed class CrashLoopDetectorTests
{
    private static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(1, 1, true)]
    [InlineData(59, 0, true)]
    [InlineData(61, 0, false)]
    [InlineData(1, 60, false)]
    public void Only_short_lived_members_that_leave_soon_after_one_another_are_a_loop(int lifetime, int pause, bool isLoop)
    {
        var detector = new CrashLoopDetector(_time);
        List<bool> results = [];
        detector.Update(["self"], Window);

        foreach (string id in (string[])["a", "b", "c"])
        {
            detector.Update(["self", id], Window);
            _time.Advance(TimeSpan.FromSeconds(lifetime));
            detector.Update(["self"], Window);
            results.Add(detector.IsLooping);
            _time.Advance(TimeSpan.FromSeconds(pause));
        }

        Assert.Equal([false, isLoop, isLoop], results);
        _time.Advance(Window);
        Assert.False(detector.IsLooping);
    }

    [Fact]
    public void A_fast_rolling_deployment_is_no_loop_for_the_new_instances()
    {
        var detector = new CrashLoopDetector(_time);
        string[][] steps =
        [
            ["a", "b", "c"], ["a", "b", "c", "self"], ["b", "c", "self"], ["b", "c", "self", "y"], ["c", "self", "y"], ["self", "y", "z"],
        ];

        foreach (string[] members in steps)
            detector.Update(members, Window);

        Assert.False(detector.IsLooping);
    }
}
