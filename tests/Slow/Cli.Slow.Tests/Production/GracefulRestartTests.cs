using System.Net;
using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Production;

/// <summary>Restarts the TLS members of docs/production.md, with 5 ms fsyncs and clients that are a 2 ms round trip away.</summary>
[Collection(nameof(Exclusive))]
public sealed class GracefulRestartTests
{
    private static readonly int Restarts = TestScale.Of("COORDINATION_RESTARTS", quick: 4, middle: 10, full: 50);

    [Theory]
    [InlineData("Start the ensemble")]
    [InlineData("Start with one server")]
    public async Task Graceful_restarts_fail_no_plain_create(string heading)
    {
        Peers.Require(Peer.Strace);
        await using var production = new ProductionEnsemble();
        await DelayFsyncsAsync(production);
        await production.FollowAsync(heading);
        int[] ports = [.. production.ConnectionString.Split(',').Select(static server => IPEndPoint.Parse(server).Port)];
        FaultProxy[] links = [.. ports.Select(static port => LinkProxy.Delay(port, TimeSpan.FromMilliseconds(1)))];
        string[] servers = [.. links.Select(static link => link.ConnectionString)];
        await using CoordinationClient admin = production.Connect();

        // One client can move. Each of the others stays with its member, so that every restart meets clients on all members.
        using CancellationTokenSource done = new();
        Task<int[]> load = Task.WhenAll(servers.Append(string.Join(',', servers)).Select(
            (list, index) => CreateSteadilyAsync(production, list, $"/load-{index}", done.Token)));
        try
        {
            for (int round = 0; round < Restarts && !load.IsCompleted; round++)
            {
                for (int index = 0; index <= servers.Length; index++)
                    await WaitForCreateAsync(admin, $"/load-{index}");
                EnsembleStatus status = await admin.GetEnsembleStatusAsync(cancellationToken: Cancellation);
                int leader = Array.IndexOf(ports, IPEndPoint.Parse(status.Leader!.Address).Port);
                await production.RestartMemberAsync(1 + ((leader + (round % 2)) % ports.Length));
            }
        }
        finally
        {
            await done.CancelAsync();
            await Task.WhenAny(load);
            foreach (FaultProxy link in links)
                await link.DisposeAsync();
        }

        TestContext.Current.TestOutputHelper!.WriteLine($"{Restarts} restarts, {(await load).Sum()} creates");
    }

    private static async Task DelayFsyncsAsync(ProductionEnsemble production)
    {
        // strace stops a thread at every system call until the thread first makes a traced one. Every thread starts with set_robust_list.
        string script = $"""
            #!/bin/sh
            exec {Peers.Strace} --daemonize --follow-forks --seccomp-bpf --output=/dev/null --trace=fsync,fdatasync,set_robust_list \
                --inject=fsync,fdatasync:delay_enter=5000 '{production.Tool}' "$@"
            """;
        production.Tool = production.Directory.Combine("slow-disk.sh");
        await File.WriteAllTextAsync(production.Tool, script, Cancellation);
        await ProcessRunner.CheckAsync("/bin/chmod", ["+x", production.Tool], new(), Cancellation);
    }

    private static async Task WaitForCreateAsync(CoordinationClient admin, string parent)
    {
        async Task<int> CountAsync() => (await admin.ExistsAsync(parent, Cancellation))?.NumChildren ?? 0;
        int before = await CountAsync();
        await Eventually.HoldsAsync(async () => await CountAsync() > before, () => $"Nothing is created under {parent}.");
    }

    /// <summary>Starts 100 creates a second. Each must succeed once, in the order of the calls and in the same session.</summary>
    private static async Task<int> CreateSteadilyAsync(ProductionEnsemble production, string servers, string parent, CancellationToken done)
    {
        await using CoordinationClient client = CoordinationClient.Create(servers, options => options.Tls = new()
        {
            Enabled = true,
            AuthoritiesFile = production.Directory.Combine("ensemble/ca.pem"),
            CertificateFile = production.Directory.Combine("ensemble/admin.pem"),
        });
        async Task<long> CreateAsync(string path) => (await client.CreateAsync(path, cancellationToken: Cancellation)).Stat.Czxid;

        await CreateAsync(parent);
        long session = client.Session.Id;
        List<Task<long>> creates = [];
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(10));
        while (!done.IsCancellationRequested && await timer.WaitForNextTickAsync(Cancellation))
            creates.Add(CreateAsync($"{parent}/{creates.Count}"));

        long[] zxids = await Task.WhenAll(creates);
        Assert.Equal(zxids.Order(), zxids);
        Assert.Equal(session, client.Session.Id);
        return creates.Count;
    }
}
