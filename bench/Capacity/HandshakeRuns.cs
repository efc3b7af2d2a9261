using System.Diagnostics;
using System.Net;
using Coordination.Bench.Native;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using Coordination.Client;
using Polly;

namespace Coordination.Bench.Capacity;

/// <summary>Measures the CPU time of a TLS handshake, and one member's rate of handshakes under overload.</summary>
internal static class HandshakeRuns
{
    private const double MaxCpuRatio = 1.25;
    private const double MinOverloadRatio = 0.8;
    private const int WarmUpRounds = 5;
    private const int Rounds = 7;
    private const int RoundSize = 120;

    // Only the second half counts, in which the clients that have waited longest time out.
    private const int OverloadSeconds = 14;

    public static Table CreateTable() => new("TLS handshakes", "Measurement", "Result", "Baseline", "Ratio", Table.TargetColumn, Table.MetColumn);

    public static async Task AddCpuAsync(Table table)
    {
        using InitEnsemble ensemble = InitEnsemble.Coordination(usesTls: true);
        using ServerProcess bare = BareTlsServer.Launch(Path.Combine(ensemble.Folder, "member-1"));
        ServerProcess member = ensemble.AwaitLeader();
        if (!SpinWait.SpinUntil(() => ensemble.Ask(bare, "ruok").Length > 0, TimeSpan.FromSeconds(10)))
            throw new TimeoutException(string.Join('\n', bare.Output()));

        List<(double Result, double Baseline)> servers = [];
        List<(double Result, double Baseline)> clients = [];
        for (int round = 0; round < WarmUpRounds + Rounds; round++)
        {
            (double bareServer, double bareClient) = await CpuOfAsync(bare, () => RunAllAsync(Prepare(ensemble, RoundSize), bare.EndPoint));
            servers.Add(((await CpuOfAsync(member, () => RunAllAsync(Prepare(ensemble, RoundSize), member.EndPoint))).Server, bareServer));
            clients.Add(((await CpuOfAsync(bare, () => RunSdkAsync(ensemble, bare.EndPoint))).Client, bareClient));
        }

        AddCpu(table, "Server", servers[WarmUpRounds..]);
        AddCpu(table, "SDK", clients[WarmUpRounds..]);
    }

    public static async Task AddOverloadAsync(Table table)
    {
        using InitEnsemble ensemble = InitEnsemble.Coordination(usesTls: true);
        IPEndPoint member = ensemble.AwaitLeader().EndPoint;
        await RunAllAsync(Prepare(ensemble, 800), member);
        PreparedHandshake[] clients = Prepare(ensemble, 1200);
        var clock = Stopwatch.StartNew();
        await RunAllAsync(clients, member);
        double capacity = clients.Length / clock.Elapsed.TotalSeconds;

        clients = Prepare(ensemble, (int)(3 * capacity * OverloadSeconds));
        clock.Restart();
        bool[] counted = await Task.WhenAll(clients.Select(async (client, i) =>
        {
            await Task.Delay(TimeSpan.FromSeconds(i / (3 * capacity)));
            return await client.RunAsync(member) && clock.Elapsed.TotalSeconds is > OverloadSeconds / 2.0 and <= OverloadSeconds;
        }));
        double rate = counted.Count(static counts => counts) / (OverloadSeconds / 2.0);
        bool isMet = rate / capacity >= MinOverloadRatio;
        Add(table, "Handshakes per second at three times the capacity, against the capacity", rate, capacity, MinOverloadRatio, isMet);
    }

    private static void AddCpu(Table table, string side, List<(double Result, double Baseline)> rounds)
    {
        (double result, double baseline) = rounds.OrderBy(static round => round.Result / round.Baseline).ElementAt(rounds.Count / 2);
        bool isMet = result / baseline <= MaxCpuRatio;
        Add(table, $"{side} CPU per connection (ms), against a bare SslStream", result, baseline, MaxCpuRatio, isMet);
    }

    private static void Add(Table table, string name, double result, double baseline, double target, bool isMet) => table.Add(
        name, Table.Number(result), Table.Number(baseline), Table.Percent(result / baseline), Table.Percent(target), isMet ? "yes" : "NO");

    private static PreparedHandshake[] Prepare(InitEnsemble ensemble, int count) =>
        [.. ParallelEnumerable.Range(0, count).Select(_ => new PreparedHandshake(ensemble.Tls!))];

    private static Task RunAllAsync(PreparedHandshake[] clients, IPEndPoint server) =>
        Parallel.ForEachAsync(clients, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (client, _) =>
        {
            if (!await client.RunAsync(server))
                throw new IOException($"A handshake with {server} failed.", client.Failure);
        });

    /// <summary>Lets the SDK reconnect without delay to a server that closes each connection after the session request.</summary>
    private static async Task RunSdkAsync(InitEnsemble ensemble, IPEndPoint server)
    {
        int attempts = 0;
        CoordinationOptions options = new() { ConnectionString = server.ToString() };
        options.Tls.Enabled = true;
        options.Tls.AuthoritiesFile = Path.Combine(ensemble.Folder, "app", "ca.pem");
        options.Tls.CertificateFile = Path.Combine(ensemble.Folder, "app", "app.pem");
        TaskCompletionSource finished = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using CoordinationClient client = new(options, new CoordinationClientServices
        {
            ConfigureRetry = static retry => retry.AddRetry(new() { MaxRetryAttempts = int.MaxValue, Delay = TimeSpan.Zero }),
            ConfigureTls = _ =>
            {
                if (Interlocked.Increment(ref attempts) > RoundSize)
                    finished.TrySetResult();
            },
        });
        await await Task.WhenAny(finished.Task, client.ConnectAsync().AsTask());
    }

    /// <summary>Returns the milliseconds of CPU time for each handshake of a round, in the server's process and in this one.</summary>
    private static async Task<(double Server, double Client)> CpuOfAsync(ServerProcess server, Func<Task> round)
    {
        static double Read(int process) => ProcessUsage.CpuSecondsOf(process) * 1000 / RoundSize;
        (double serverStart, double clientStart) = (Read(server.Id), Read(Environment.ProcessId));
        await round();
        return (Read(server.Id) - serverStart, Read(Environment.ProcessId) - clientStart);
    }
}
