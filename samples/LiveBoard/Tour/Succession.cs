using System.Diagnostics;

namespace LiveBoard;

/// <summary>Reports each new owner of the lock or the election, and times the takeover after a crash. It is not thread-safe.</summary>
internal sealed class Succession(Timeline timeline, string topic, string vacant, Func<Claim, string> describe)
{
    private Claim? _owner;
    private Crash? _crash;

    public void OnCrash(string id)
    {
        if (_owner?.Id == id)
            _crash = new Crash(id, Stopwatch.GetTimestamp());
    }

    public void OnOwner(Claim? owner, IReadOnlySet<string> crashed)
    {
        if (owner == _owner)
            return;
        _owner = owner;

        // A crashed waiter can reach the front of the queue before its session expires. It takes nothing over, so the clock keeps running.
        if (owner is not null && crashed.Contains(owner.Id))
        {
            _crash = _crash is null ? null : _crash with { Remark = " The next in line had crashed too." };
            return;
        }

        string outcome = owner is null ? vacant : describe(owner);
        timeline.Add(topic, _crash is null ? $"{outcome}." : $"{outcome}, {Timeline.Since(_crash.At)} after {_crash.Id} crashed.{_crash.Remark}");
        _crash = null;
    }

    private sealed record Crash(string Id, long At, string Remark = "");
}
