using System.CommandLine;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Failures;

/// <summary>`failures`: measures five kinds of failure at an application's HTTP endpoints. The exit code is 1 if a request to Coordination fails.</summary>
internal static class FailuresCommand
{
    private const string RowNames = "silent/SYSTEM/{follower,leader,kill}, address/SYSTEM/{follower,leader,firewall}, "
        + "disk/SYSTEM/{follower,leader}, service/SYSTEM, "
        + "holder/SYSTEM/{default,recovery} and holder/{redis,postgresql}, where SYSTEM is coordination or apache";

    public static Command Create()
    {
        (Option<string[]> only, Option<bool> jit, Option<bool> markdown) = (CommonOptions.Only(), CommonOptions.Jit(), CommonOptions.Markdown());
        only.Description += $" The names are {RowNames}.";
        var command = new Command("failures", "Measure what a failed member, disk or process costs an application.") { only, jit, markdown };
        command.SetAction((arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            return RunAsync(arguments.GetValue(only)!, arguments.GetValue(markdown));
        });
        return command;
    }

    private static async Task<int> RunAsync(string[] only, bool writesPage)
    {
        // Waiting for a process blocks a pool thread, which must not delay the responses that are timed.
        ThreadPool.SetMinThreads(16, 16);
        using var coordination = new Deployment(isApache: false);
        using var apache = new Deployment(isApache: true);
        FailureTable[] tables =
        [
            new SilentMemberTable(only), new SingleAddressTable(only), new SlowDiskTable(only), new CrashedServiceTable(only),
            new CrashedHolderTable(only),
        ];
        foreach (FailureTable table in tables)
        {
            await table.MeasureAsync(coordination, apache);
            if (!table.HasRows)
                continue;
            table.Results.Show();
            if (writesPage)
                BenchmarkPage.Replace($"failures-{table.Name}", $"Each row is one run.", table.Results);
        }

        if (tables.Any(static table => table.HasRows))
            return tables.Any(static table => table.HasFailed) ? 1 : 0;
        await Console.Error.WriteLineAsync($"No row matches --only. The names are {RowNames}.");
        return 2;
    }
}
