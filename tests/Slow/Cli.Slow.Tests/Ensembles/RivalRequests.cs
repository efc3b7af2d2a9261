using System.Collections.Concurrent;
using System.Globalization;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Ensembles;

/// <summary>
/// Lets several instances compete for one lock, and write to one znode while they hold it. A request may fail, because an instance may know
/// only a server that is down.
/// </summary>
internal sealed class RivalRequests : IAsyncDisposable
{
    private readonly ConcurrentQueue<string>[] _answers;
    private readonly Task[] _callers;
    private volatile bool _isStopping;

    public RivalRequests(params ProductionApplication[] instances)
    {
        _answers = [.. instances.Select(static _ => new ConcurrentQueue<string>())];
        _callers = [.. instances.Select((instance, i) => CallAsync(instance, _answers[i]))];
    }

    /// <summary>The bodies of the failed requests.</summary>
    public ConcurrentQueue<string> Failures { get; } = new();

    /// <summary>Waits until each instance has held the lock 40 more times, and checks all answers so far.</summary>
    public async Task ProgressAsync()
    {
        int[] goals = [.. _answers.Select(static answers => answers.Count + 40)];
        await Eventually.HoldsAsync(
            () => _answers.Zip(goals).All(static pair => pair.First.Count >= pair.Second), static () => "An instance no longer gets the lock.");
        Assert.DoesNotContain("overlap", _answers.SelectMany(static answers => answers));

        // If an acknowledged write were missing, or made in another history, a later write would get its version again.
        int[][] versions = [.. _answers.Select(static answers => answers.Select(static text => int.Parse(text, CultureInfo.InvariantCulture)).ToArray())];
        Assert.Distinct(versions.SelectMany(static own => own));
        Assert.All(versions, static own => Assert.Equal(own.Order(), own));
    }

    public async ValueTask DisposeAsync()
    {
        _isStopping = true;
        await Task.WhenAll(_callers);
        TestReport.Line($"rivals: {_answers.Sum(static answers => answers.Count)} acknowledged writes under one lock");
    }

    private async Task CallAsync(ProductionApplication instance, ConcurrentQueue<string> answers)
    {
        while (!_isStopping)
        {
            (bool isSuccess, string body) = await instance.SendAsync("/exclusive");
            (isSuccess ? answers : Failures).Enqueue(body);
        }
    }
}
