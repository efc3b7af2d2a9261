using Coordination.Server.Slow.Tests;
using Coordination.Testing;

namespace Coordination.Server.Tests.Memory;

/// <summary>Runs ordinary workloads on the current server and on the previous release, with the same memory.</summary>
[Collection(nameof(Exclusive))]
public sealed class WorkloadTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(60, 20_000, false)]
    [InlineData(9000, 0, false)]
    [InlineData(1500, 100, true)]
    public Task The_clients_of_a_stopped_follower_move_to_the_others(int clients, int watches, bool usesTls) =>
        CompareAsync(run => run.FailOverAsync(clients, watches, usesTls));

    [Theory]
    [InlineData(768, 64)]
    [InlineData(192, 500)]
    public Task Children_that_fill_the_tree_can_be_listed(int heapMiB, int nameLength) => CompareAsync(run => run.ListFullTreeAsync(heapMiB, nameLength));

    [Fact]
    public Task A_mistyped_limit_on_a_follower_rejects_no_write() => CompareAsync(static run => run.MistypeLimitAsync());

    [Fact]
    public Task Tls_sessions_and_a_full_tree_fit_into_the_container() => CompareAsync(static run => run.WriteFromAllSessionsAsync(384, usesTls: true, 100_000));

    [Theory]
    [InlineData(192, true, 100_000, false)]
    [InlineData(192, false, 3000, true)]
    public Task All_admitted_sessions_can_write_within_the_container(int heapMiB, bool usesTls, int size, bool fillsTree) =>
        CompareAsync(run => run.WriteFromAllSessionsAsync(heapMiB, usesTls, size, fillsTree));

    [Theory]
    [InlineData(192, false)]
    [InlineData(192, true)]
    [InlineData(384, true)]
    public async Task A_server_admits_as_many_sessions_as_the_previous_release(int heapMiB, bool usesTls)
    {
        Dictionary<MemberKind, int> admitted = [];
        foreach (MemberKind kind in (MemberKind[])[MemberKind.LatestRelease, MemberKind.Current])
            await RunAsync(kind, async run => admitted[kind] = await run.CountSessionsAsync(heapMiB, usesTls));

        TestReport.Line($"Sessions with a heap of {heapMiB} MiB, TLS {usesTls}: {string.Join(", ", admitted)}");
        Assert.InRange(admitted[MemberKind.Current], admitted[MemberKind.LatestRelease], int.MaxValue);
    }

    /// <summary>The current server must serve the workload. The previous release's result shows whether a failure is a regression.</summary>
    private async Task CompareAsync(Func<Workloads, Task> workload)
    {
        if (TestScale.Of(0, 1, 1) == 1)
        {
            Exception? previous = await Record.ExceptionAsync(() => RunAsync(MemberKind.LatestRelease, workload));
            TestReport.Line($"{TestContext.Current.Test?.TestDisplayName}, previous release: {previous?.Message.ReplaceLineEndings(" ") ?? "served"}");
        }

        await RunAsync(MemberKind.Current, workload);
    }

    private async Task RunAsync(MemberKind kind, Func<Workloads, Task> workload)
    {
        await using Workloads run = new(kind, output);
        await workload(run);
    }
}
