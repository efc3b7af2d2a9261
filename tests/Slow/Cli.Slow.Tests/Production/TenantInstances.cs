using Coordination.Cli.Slow.Tests.Ensembles;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

/// <summary>One run of a tenant's work. A run that starts again has a new fencing token.</summary>
internal sealed record TenantRun(string Tenant, string FencingToken);

/// <summary>Instances of <c>orders</c> that share its tenants, and the work that they have reported.</summary>
internal sealed class TenantInstances(NamedHosts hosts, bool hasFixedList)
{
    private readonly List<RunningProcess> _all = [];
    private string[] _tenants = [];

    public RunningProcess[] Live => [.. _all.Where(static instance => !instance.HasExited)];

    public HashSet<TenantRun> Running => [.. Live.SelectMany(RunningOn)];

    public static HashSet<TenantRun> RunningOn(RunningProcess instance) => [.. Reported(instance, "started").Except(Reported(instance, "ended"))];

    public Task SetTenantsAsync(int count)
    {
        _tenants = [.. Enumerable.Range(0, count).Select(static i => $"tenant-{i:000}")];
        return hosts.SucceedAsync($"config set Shop:Tenants [\"{string.Join("\",\"", _tenants)}\"] --section --app orders");
    }

    /// <summary>Starts an instance, and waits until it has work.</summary>
    public async Task<RunningProcess> StartAsync(string program, bool isFailing = false)
    {
        string folder = hosts.Directory.Combine($"tenants-{_all.Count}");
        await hosts.ShellAsync($"cp -R ensemble/apps/orders {folder}");

        // The application needs the same host names as the tool.
        hosts.Tool = program;
        _all.Add(hosts.StartTool(
            $"--name orders --tenants true --fixed {hasFixedList} --failing {isFailing} --urls http://127.0.0.1:0 "
            + $"--contentRoot {folder} --Coordination:SettingsDirectory {folder}"));
        hosts.Tool = ProductionEnsemble.CurrentTool;
        await _all[^1].WaitForLineAsync(static line => line.StartsWith("tenant ", StringComparison.Ordinal), Hang.Limit, Cancellation);
        return _all[^1];
    }

    public Task WaitUntilAllRunAsync() => WaitAsync(spread: int.MaxValue);

    public Task WaitUntilEvenAsync() => WaitAsync(spread: 1);

    public Task WaitUntilEvenWithoutAsync(RunningProcess idle) => WaitAsync(spread: 1, idle);

    public override string ToString() => string.Concat(_all.Select(static (instance, i) => $"--- instance {i}\n{instance.Output}{instance.Error}"));

    private static IEnumerable<TenantRun> Reported(RunningProcess instance, string verb) =>
        from line in instance.Output.Split('\n')
        let words = line.Split(' ')
        where words is ["tenant", _, _, _] && words[1] == verb
        select new TenantRun(words[2], words[3]);

    private Task WaitAsync(int spread, RunningProcess? idle = null) => Eventually.HoldsAsync(
        () =>
        {
            Assert.Empty(_all.SelectMany(static instance => Reported(instance, "overlapped")));
            HashSet<TenantRun>[] shares = [.. Live.Where(instance => instance != idle).Select(RunningOn)];
            IEnumerable<string> running = shares.SelectMany(static share => share).Select(static run => run.Tenant);
            return running.Order(StringComparer.Ordinal).SequenceEqual(_tenants, StringComparer.Ordinal)
                && shares.Max(static share => share.Count) - shares.Min(static share => share.Count) <= spread;
        },
        ToString);
}
