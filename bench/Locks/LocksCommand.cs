using System.CommandLine;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Locks;

/// <summary>`locks`: compares the SDK's lock with DistributedLock on Redis and PostgreSQL.</summary>
internal static class LocksCommand
{
    private const int Redis = 2;
    private const int DurableRedis = 3;
    private const int PostgreSql = 4;

    private static readonly (LockWorkload Workload, int Peer, double Target)[] Rows =
    [
        (new("One lock, one caller", Clients: 1, Callers: 1, NewNames: false), Redis, 0.7),
        (new("A new name per request, one caller", Clients: 1, Callers: 1, NewNames: true), DurableRedis, 1.5),
        (new("A new name per request, 64 callers", Clients: 1, Callers: 64, NewNames: true), DurableRedis, 1.2),
        (new("One lock, ten clients", Clients: 10, Callers: 1, NewNames: false), PostgreSql, 1.5),
        (new("One lock, 200 callers of one client", Clients: 1, Callers: 200, NewNames: false), PostgreSql, 2),
    ];

    public static Command Create()
    {
        Option<int> runs = CommonOptions.Runs(5);
        Option<double> seconds = CommonOptions.Seconds(1);
        var rows = new Option<int[]>("--rows")
        {
            Description = "The workloads to run, from 1 to 5.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = _ => [.. Enumerable.Range(1, Rows.Length)],
        };
        Option<string?> beside = SdkBuild.BesideOption();
        Option<string?> besideServer = SdkBuild.BesideServerOption();
        Option<bool> jit = CommonOptions.Jit();
        Option<bool> markdown = CommonOptions.Markdown();
        var command = new Command("locks", "Compare locks with DistributedLock on Redis and PostgreSQL, or with a release.")
        {
            runs, seconds, rows, beside, besideServer, jit, markdown,
        };
        command.Add(LockCostsCommand.Create([.. Rows.Select(static row => row.Workload)]));
        command.SetAction(async (arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            (int[] chosen, TimeSpan duration) = (arguments.GetValue(rows)!, TimeSpan.FromSeconds(arguments.GetValue(seconds)));
            if (arguments.GetValue(beside) is { } release)
            {
                (await CompareAsync(SdkBuild.CurrentAnd(release), arguments.GetValue(besideServer), chosen, arguments.GetValue(runs), duration)).Show();
                return;
            }

            Table table = await MeasureAsync(chosen, arguments.GetValue(runs), duration);
            table.Show();
            if (arguments.GetValue(markdown))
                BenchmarkPage.Replace("locks", $"Medians of {arguments.GetValue(runs)} runs of {arguments.GetValue(seconds)} s.", table);
        });
        return command;
    }

    private static async Task<Table> MeasureAsync(int[] rows, int runs, TimeSpan duration)
    {
        using LockSystem coordination = LockSystem.Sdk(KnownServers.Coordination(KnownServers.CoordinationName, []));
        using LockSystem redis = LockSystem.Redis(isDurable: false);
        using LockSystem durableRedis = LockSystem.Redis(isDurable: true);
        using LockSystem postgreSql = LockSystem.PostgreSql();
        using InitEnsemble ensemble = InitEnsemble.Coordination(usesTls: true);
        LockSystem[] systems = [coordination, LockSystem.Sdk(ensemble), redis, durableRedis, postgreSql];
        var table = new Table("Lock cycles per second, divided by each peer's (medians)",
        [
            "Workload", "Coordination", "Cycles/s", .. systems[Redis..].Select(static system => system.Server.Name),
            "Longest wait, in the same order", Table.TargetColumn, Table.MetColumn,
        ])
        {
            ConsoleOnly = ["Cycles/s"],
        };
        foreach ((LockWorkload workload, int peer, double target) in Rows.Where((_, index) => rows.Contains(index + 1)))
        {
            List<LockRun>[] results = await TakeTurnsAsync(workload, systems, runs, duration);
            double[] rates = Array.ConvertAll(results, MedianRate);
            double ratio = rates[0] / rates[peer];
            double[] waits = [.. results.Select(static result => Trials.MedianOf(result.Select(static run => run.LongestWait.TotalSeconds)))];
            string[] Cells(int own) =>
            [
                Table.Number(rates[own]),
                .. rates[Redis..].Select(rate => Table.Ratio(rates[own] / rate)),
                string.Join(" / ", waits[Redis..].Select(wait => Table.Ratio(waits[own] / wait))),
            ];
            table.Add([workload.Title, "Standalone", .. Cells(0), $"{Table.Ratio(target)} {systems[peer].Server.Name}", ratio >= target ? "yes" : "NO"]);
            table.Add([workload.Title, "Three members, TLS", .. Cells(1), "", ""]);
        }

        return table;
    }

    private static async Task<Table> CompareAsync(SdkBuild[] sdks, string? releasedServer, int[] rows, int runs, TimeSpan duration)
    {
        using ServerProcess server = KnownServers.Coordination(KnownServers.CoordinationName, []);
        using ServerProcess? released = releasedServer is null ? null : KnownServers.Standalone(server.Name, releasedServer);
        using InitEnsemble ensemble = InitEnsemble.Coordination(usesTls: true);
        ensemble.AwaitLeader();
        (string Name, LockSystem[] Systems)[] pairs =
        [
            ("Standalone", Array.ConvertAll(sdks, sdk => LockSystem.Sdk(sdk, [sdk.IsCurrent ? server : released ?? server]))),
            ("Three members, TLS", Array.ConvertAll(sdks, sdk => LockSystem.Sdk(sdk, ensemble.Servers, ensemble.AuthoritiesFile, ensemble.CertificateFile))),
        ];
        var table = new Table("Lock cycles per second (medians)", "Workload", "Servers", "This build", "The release", "Ratio");
        foreach ((LockWorkload workload, _, _) in Rows.Where((_, index) => rows.Contains(index + 1)))
        {
            foreach ((string name, LockSystem[] systems) in pairs)
            {
                double[] rates = Array.ConvertAll(await TakeTurnsAsync(workload, systems, runs, duration), MedianRate);
                table.Add(workload.Title, name, Table.Number(rates[0]), Table.Number(rates[1]), Table.Ratio(rates[0] / rates[1]));
            }
        }

        return table;
    }

    /// <summary>The systems take turns, so that a slow period of the machine affects them all.</summary>
    private static async Task<List<LockRun>[]> TakeTurnsAsync(LockWorkload workload, LockSystem[] systems, int runs, TimeSpan duration)
    {
        foreach (LockSystem system in systems)
            await workload.WarmUpAsync(system);

        List<LockRun>[] results = [.. systems.Select(static _ => new List<LockRun>())];
        for (int run = 0; run < runs; run++)
        {
            foreach ((int index, LockSystem system) in systems.Index())
                results[index].Add(await workload.RunAsync(system, duration));
        }

        return results;
    }

    private static double MedianRate(List<LockRun> runs) => Trials.MedianOf(runs.Select(static run => run.PerSecond));
}
