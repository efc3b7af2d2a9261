using System.Globalization;
using Coordination.Client;
using Coordination.Proof.Tests.Processes;
using Coordination.Proof.Worker.Holders;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

/// <summary>
/// Three processes with clocks 2.5 s apart share a job that runs every second. The test kills and pauses them and fails over servers.
/// </summary>
[Collection(nameof(Exclusive))]
public sealed class ScheduledJobTests
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<long, ScheduledJobRun> _runs = [];
    private readonly List<(DateTimeOffset From, DateTimeOffset To)> _faults = [];
    private readonly List<WorkerProcess> _workers = [];
    private ScheduledJobManager _jobs = null!;

    [Fact]
    public Task A_scheduled_job_survives_faults_when_using_Coordination_servers() => RunAsync(MemberKind.Current);

    [Fact]
    public Task A_scheduled_job_survives_faults_when_using_Apache_servers() => RunAsync(MemberKind.Apache);

    private static WorkerProcess StartWorker(ProcessEnsemble ensemble, int index) =>
        WorkerProcess.Start("jobs", $"server={ensemble.ConnectionString}", $"offset={(index - 1) * 2500}", "session-timeout=4000");

    private async Task RunAsync(MemberKind kind)
    {
        await using ProcessEnsemble ensemble = await ProcessEnsemble.StartAsync(new() { Kinds = [kind, kind, kind] }, Cancellation);
        await using CoordinationClient client = await Clients.ConnectAsync(ensemble.ConnectionString, TimeSpan.FromSeconds(30), Cancellation);
        await client.CreateAsync(JobProcess.MarksPath, cancellationToken: Cancellation);
        _jobs = new(client);
        try
        {
            DateTimeOffset launched = DateTimeOffset.UtcNow;
            _workers.AddRange(Enumerable.Range(0, 3).Select(index => StartWorker(ensemble, index)));
            await RecoverAsync(launched);
            DateTimeOffset end = DateTimeOffset.UtcNow + WorkloadSizes.ScheduledJobs;
            for (int round = 0; round < 3 || DateTimeOffset.UtcNow < end; round++)
            {
                // While there is no fault, no scheduled run may be missed.
                await SucceedAsync(3);
                DateTimeOffset from = DateTimeOffset.UtcNow;
                await ((round % 3) switch { 0 => KillRunAsync(ensemble), 1 => PauseRunAsync(), _ => FailOverAsync(ensemble) });
                await RecoverAsync(from);
            }
        }
        finally
        {
            foreach (WorkerProcess worker in _workers)
                await worker.DisposeAsync();
        }

        await UntilAsync(static _ => true);
        Check(kind, (await client.GetChildrenAsync(JobProcess.MarksPath, Cancellation)).Names);
    }

    private void Check(MemberKind kind, IReadOnlyList<string> markers)
    {
        ScheduledJobRun[] runs = [.. _runs.Values];
        int missed = 0;
        foreach ((ScheduledJobRun before, ScheduledJobRun run) in runs.Zip(runs.Skip(1)))
        {
            string pair = $"\n{before}\n{run}";
            Assert.True(before.Outcome is not (ScheduledJobOutcome.Running or ScheduledJobOutcome.Failed), pair);
            Assert.True(before.StartTime + (before.Duration ?? TimeSpan.Zero) <= run.StartTime, $"Attempts overlap:{pair}");
            if (before.Outcome == ScheduledJobOutcome.Lost)
            {
                Assert.True((run.ScheduledTime, run.Attempt) == (before.ScheduledTime, before.Attempt + 1), $"Not repeated:{pair}");
                continue;
            }

            Assert.True(run.Attempt == 1 && run.ScheduledTime > before.ScheduledTime, $"Repeated after it completed:{pair}");
            Assert.True(
                run.ScheduledTime <= run.StartTime && run.StartTime < run.ScheduledTime + Period, $"Not the latest due occurrence:{pair}");
            for (DateTimeOffset gap = before.ScheduledTime + Period; gap < run.ScheduledTime; gap += Period, missed++)
                Assert.True(_faults.Exists(fault => gap + Period > fault.From && gap < fault.To), $"Missed {gap:O} without a fault:{pair}");
        }

        long[] writers = [.. markers.Select(static name => name.Split('-')).OrderBy(static parts => parts[1], StringComparer.Ordinal)
            .Select(static parts => long.Parse(parts[0], CultureInfo.InvariantCulture))];
        ScheduledJobRun[] succeeded = [.. runs.Where(static run => run.Outcome == ScheduledJobOutcome.Succeeded)];
        Assert.Equal(writers.Order(), writers);
        Assert.All(writers, token => Assert.True(_runs.ContainsKey(token), $"The attempt {token} ran without a record."));
        Assert.All(succeeded, run => Assert.True(writers.Count(token => token == run.FencingToken) >= 2, $"{run} did not finish its work."));
        Assert.Distinct(succeeded.Select(static run => run.ScheduledTime));
        Assert.Contains(runs, static run => run.Outcome == ScheduledJobOutcome.Lost);
        TestReport.Line(
            $"scheduled jobs ({kind}): {(runs[^1].StartTime - runs[0].StartTime).TotalSeconds:f0} s, {_faults.Count - 1} faults, {succeeded.Length} completed,"
            + $" {runs.Count(static run => run.Attempt > 1)} repeats, {missed} missed during faults,"
            + $" runs per process {string.Join('/', succeeded.CountBy(static run => run.Instance).Select(static count => count.Value))}");
    }

    private async Task KillRunAsync(ProcessEnsemble ensemble)
    {
        (int index, _) = await CatchRunAsync();
        await _workers[index].DisposeAsync();
        _workers[index] = StartWorker(ensemble, index);
    }

    /// <summary>
    /// Pauses a job run until another instance has taken over. The paused run's write must then be rejected and its token canceled.
    /// </summary>
    private async Task PauseRunAsync()
    {
        while (true)
        {
            (int index, long token) = await CatchRunAsync();
            await _workers[index].PauseAsync(() => UntilAsync(job => job.Runs[0].FencingToken > token), static () => true, Cancellation);

            // On a busy machine, the job run can finish before SIGSTOP arrives.
            string refused = $"refused and canceled {token}.";
            if (await _workers[index].Process.WaitForLineAsync(line => line == refused || line == $"finished {token}.", Hang.Limit, Cancellation) == refused)
                return;
        }
    }

    private async Task FailOverAsync(ProcessEnsemble ensemble)
    {
        MemberProcess leader = await ensemble.ServesAsync(Cancellation);
        await CatchRunAsync();
        await leader.KillAsync();
        await SucceedAsync(1);
        leader.Start();
        Task serves = ensemble.ServesAsync(Cancellation);
        await UntilAsync(_ => serves.IsCompleted);
        await serves;
    }

    /// <summary>Waits for a job attempt that has just made its first write.</summary>
    private async Task<(int Worker, long Token)> CatchRunAsync()
    {
        long seen = _runs.Keys.Last();
        ScheduledJobRun run = (await UntilAsync(job => job.Runs[0].FencingToken > seen)).Runs[0];
        int index = _workers.FindIndex(worker => $"{worker.Process.Id}" == run.Instance);
        await _workers[index].Process.WaitForLineAsync(line => line == $"began {run.FencingToken}.", Hang.Limit, Cancellation);
        return (index, run.FencingToken);
    }

    private async Task RecoverAsync(DateTimeOffset from)
    {
        await SucceedAsync(2);
        await UntilAsync(static job => job.Instances == 3);
        _faults.Add((from, DateTimeOffset.UtcNow));
    }

    /// <summary>Waits until <paramref name="count"/> more job attempts have succeeded.</summary>
    private Task<ScheduledJobStatus> SucceedAsync(int count)
    {
        long seen = _runs.Keys.LastOrDefault();
        return UntilAsync(_ => _runs.Values.Count(run => run.FencingToken > seen && run.Outcome == ScheduledJobOutcome.Succeeded) >= count);
    }

    /// <summary>Polls the job's status until a condition holds. Records every attempt, because the stored history is bounded.</summary>
    private async Task<ScheduledJobStatus> UntilAsync(Func<ScheduledJobStatus, bool> condition)
    {
        ScheduledJobStatus? job = null;
        await Eventually.HoldsAsync(
            async () =>
            {
                try
                {
                    job = await _jobs.GetAsync(JobProcess.Job, Cancellation);
                }
                catch (CoordinationException e) when (e is ConnectionUnavailableException or SessionLostException)
                {
                    return false;
                }

                foreach (ScheduledJobRun run in job?.Runs ?? [])
                    _runs[run.FencingToken] = run;
                return job is not null && condition(job);
            },
            () => $"{job}\n{string.Join('\n', job?.Runs ?? [])}");
        return job!;
    }
}
