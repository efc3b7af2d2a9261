using Coordination.Server.Slow.Tests;
using Coordination.Testing;

namespace Coordination.Server.Tests.Memory;

/// <summary>Runs ordinary workloads on the current server and on the previous release, with the same memory.</summary>
[Collection(nameof(Exclusive))]
public sealed class WorkloadTests(ITestOutputHelper output)
{
    private static readonly Dictionary<string, Func<Workloads, Task>> Ordinary = new()
    {
        ["watches move"] = static run => run.FailOverAsync(clients: 60, watches: 20_000),
        ["idle clients move"] = static run => run.FailOverAsync(clients: 9000, watches: 0),
        ["TLS clients move"] = static run => run.FailOverAsync(clients: 1500, watches: 100, usesTls: true),
        ["many children"] = static run => run.ListFullTreeAsync(heapMiB: 768, nameLength: 64),
        ["long names"] = static run => run.ListFullTreeAsync(heapMiB: 192, nameLength: 500),
        ["mistyped limit"] = static run => run.MistypeLimitAsync(),
        ["TLS writers"] = static run => run.WriteFromAllSessionsAsync(heapMiB: 384, usesTls: true, size: 100_000),
        ["plain writers"] = static run => run.WriteFromAllSessionsAsync(heapMiB: 192, usesTls: false, size: 3000),
    };

    public static TheoryData<string> Names => [.. Ordinary.Keys];

    [Theory]
    [MemberData(nameof(Names))]
    public async Task An_ordinary_workload_is_served(string name)
    {
        Exception? previous = await Record.ExceptionAsync(() => RunAsync(MemberKind.LatestRelease, Ordinary[name]));
        TestReport.Line($"{name}, previous release: {previous?.Message.ReplaceLineEndings(" ") ?? "served"}");

        await RunAsync(MemberKind.Current, Ordinary[name]);
    }

    [Theory]
    [InlineData(192, false)]
    [InlineData(192, true)]
    [InlineData(768, true)]
    public async Task A_server_admits_as_many_sessions_as_the_previous_release(int heapMiB, bool usesTls)
    {
        Dictionary<MemberKind, int> admitted = [];
        foreach (MemberKind kind in (MemberKind[])[MemberKind.LatestRelease, MemberKind.Current])
            await RunAsync(kind, async run => admitted[kind] = await run.CountSessionsAsync(heapMiB, usesTls));

        TestReport.Line($"Sessions with a heap of {heapMiB} MiB, TLS {usesTls}: {string.Join(", ", admitted)}");
        Assert.InRange(admitted[MemberKind.Current], admitted[MemberKind.LatestRelease], int.MaxValue);
    }

    private async Task RunAsync(MemberKind kind, Func<Workloads, Task> workload)
    {
        await using Workloads run = new(kind, output);
        await workload(run);
    }
}
