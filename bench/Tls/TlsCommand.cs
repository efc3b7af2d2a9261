using System.CommandLine;
using System.Net;
using Coordination.Bench.Load;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Tls;

/// <summary>
/// `tls`: runs the SDK on the ensemble that <c>init</c> writes, beside the same ensemble without TLS and beside Apache ZooKeeper with the same
/// files.
/// </summary>
internal sealed class TlsCommand(int runs, TimeSpan duration)
{
    /// <summary>Where the stub misses a target, this share of the stub's result is the target.</summary>
    private const double ShareOfStub = 0.9;

    private static readonly TimeSpan ApacheWarmUp = TimeSpan.FromSeconds(45);
    private static readonly TimeSpan StubWarmUp = TimeSpan.FromSeconds(5);

    private static readonly Row[] Rows =
    [
        new(new("get, 1 caller", 1, 1, SdkWorkload.GetAsync), Target: 0.7, Workload.Get),
        new(new("get, 90 callers on 3 clients", 3, 30, SdkWorkload.GetAsync), Target: 0.8, Workload.Get),
        new(new("set, 90 callers on 3 clients", 3, 30, SdkWorkload.SetAsync), Target: 0.9, Workload.Set),
        new(new("one lock, 1 caller", 1, 1, SdkWorkload.LockAsync), Target: 0.85),
        new(new("one lock, 9 clients", 9, 1, SdkWorkload.LockAsync), Target: 0.85),
        new(new("a new lock name each time, 63 callers", 3, 21, SdkWorkload.LockNewNameAsync), Target: 0.9),
    ];

    private readonly Table _cost = new(
        "With TLS / without TLS", "Workload", "Throughput", "Server CPU per operation", "Client CPU per operation", "Stub's throughput",
        Table.TargetColumn, Table.MetColumn);

    private readonly Table _rates = new("Operations per second with TLS", "Workload", KnownServers.CoordinationName, KnownServers.ApacheName, "Ratio");

    public static Command Create()
    {
        Option<int> runs = CommonOptions.Runs(5);
        Option<double> seconds = CommonOptions.Seconds(3);
        Option<string[]> only = CommonOptions.Only();
        var skipPeers = new Option<bool>("--skip-peers") { Description = "Measure neither Apache ZooKeeper nor the stub." };
        (Option<bool> jit, Option<bool> markdown) = (CommonOptions.Jit(), CommonOptions.Markdown());
        var command = new Command("tls", "Measure the SDK on three members with TLS.") { runs, seconds, only, skipPeers, jit, markdown };
        command.SetAction(async (arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            string[] words = arguments.GetValue(only)!;
            bool IsChosen(Row row) => words.Length == 0 || words.Any(word => row.Work.Title.Contains(word, StringComparison.Ordinal));
            var run = new TlsCommand(arguments.GetValue(runs), TimeSpan.FromSeconds(arguments.GetValue(seconds)));
            await run.MeasureAsync(Rows.Where(IsChosen), withPeers: !arguments.GetValue(skipPeers));
            run.Report(arguments.GetValue(markdown));
        });
        return command;
    }

    private void Report(bool writesPage)
    {
        _rates.Show();
        _cost.Show();
        if (!writesPage)
            return;

        BenchmarkPage.Replace(
            "tls", $"Medians and ranges of {runs} runs of {duration.TotalSeconds} s.\n{WarmUp.ApacheNote}", _rates);
    }

    private async Task MeasureAsync(IEnumerable<Row> rows, bool withPeers)
    {
        using InitEnsemble secure = InitEnsemble.Coordination(usesTls: true);
        using InitEnsemble plain = InitEnsemble.Coordination(usesTls: false);
        using InitEnsemble? apache = withPeers ? InitEnsemble.Apache() : null;
        foreach ((SdkWorkload work, double goal, Workload? stubWork) in rows)
        {
            if (apache is not null)
                await WarmUp.RunAsync($"Apache, {work.Title}", ApacheWarmUp, async step => (await work.RunAsync(apache, step)).PerSecond);
            await work.WarmUpAsync(secure);
            await work.WarmUpAsync(plain);
            (Samples withTls, Samples without, Samples peer) = (new(), new(), new());
            for (int run = 0; run < runs; run++)
            {
                // The order alternates, because a sample can leave background work that slows the next one.
                (InitEnsemble, Samples)[] sides = run % 2 == 0 ? [(secure, withTls), (plain, without)] : [(plain, without), (secure, withTls)];
                foreach ((InitEnsemble ensemble, Samples samples) in apache is null ? sides : [.. sides, (apache, peer)])
                    samples.Add(await work.RunAsync(ensemble, duration));
            }

            double stub = withPeers && stubWork is { } kind ? MeasureStub(secure, new Cell(kind, work.Clients, work.Callers, 100)) : double.NaN;
            double target = stub < goal ? stub * ShareOfStub : goal;
            double ratio = withTls.RatioTo(without, static sample => sample.PerSecond);
            _rates.Add(work.Title, withTls.RateWithRange, peer.RateWithRange, Table.Ratio(withTls.PerSecond / peer.PerSecond));
            _cost.Add(
                work.Title, Table.Ratio(ratio), Table.Ratio(withTls.RatioTo(without, static sample => sample.ServerCpu)),
                Table.Ratio(withTls.RatioTo(without, static sample => sample.GeneratorLoad / sample.PerSecond)), Table.Ratio(stub),
                Table.Ratio(target), ratio >= target ? "yes" : "NO");
        }
    }

    /// <summary>The share of its throughput that the stub keeps when it and the load generator use TLS.</summary>
    private double MeasureStub(InitEnsemble secure, Cell cell)
    {
        int port = ServerProcess.FreePort();
        using ServerProcess stub = KnownServers.Stub("stub", fsyncs: true, $"{port}", Path.Combine(secure.Folder, "member-1", "member.pem"));
        var withTls = new LoadDriver(new LoadTarget(stub.EndPoint, stub.Id) { Tls = (new(IPAddress.Loopback, port), secure.Tls!) });
        Samples[] samples = Samples.Alternate(
            runs, StubWarmUp, duration / 3, time => withTls.Drive(cell, time), time => stub.Driver.Drive(cell, time));
        return samples[0].RatioTo(samples[1], static sample => sample.PerSecond);
    }

    /// <param name="Target">The share of the throughput without TLS that must remain.</param>
    /// <param name="StubWork">The same requests for the stub, which has no locks.</param>
    private sealed record Row(SdkWorkload Work, double Target, Workload? StubWork = null);
}
