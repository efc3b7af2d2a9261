using System.CommandLine;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Clients;

/// <summary>`client`: compares the SDK with Curator and the Java client.</summary>
internal static class ClientCommand
{
    public static Command Create()
    {
        Option<int> runs = CommonOptions.Runs(5);
        Option<double> seconds = CommonOptions.Seconds(2);
        Option<bool> markdown = CommonOptions.Markdown();
        Option<bool> quick = CommonOptions.Quick(markdown);
        var only = new Option<string>("--only") { Description = "Run only workloads whose names contain this.", DefaultValueFactory = _ => "" };
        var command = new Command("client", "Compare the SDK with Curator and the Java client.")
        {
            runs, seconds, only, quick, markdown,
        };
        command.SetAction(arguments =>
        {
            if (!KnownServers.ApacheIsInstalled || !ClientProcess.JavaIsInstalled)
            {
                Console.WriteLine("Not measured: Apache ZooKeeper, Curator or a Java compiler is missing. Run eng/install-peers.sh.");
                return;
            }

            bool isQuick = arguments.GetValue(quick);
            if (!isQuick)
                KnownServers.UsePublished();
            var settings = new ClientSettings(
                isQuick ? 1 : arguments.GetValue(runs),
                TimeSpan.FromSeconds(isQuick ? 0.2 : arguments.GetValue(seconds)),
                isQuick ? TimeSpan.Zero : TimeSpan.FromSeconds(20),
                [.. ClientWorkload.All
                    .Where(work => work.Name.Contains(arguments.GetValue(only)!, StringComparison.Ordinal))
                    .Select(work => isQuick ? work.Brief : work)]);
            Run(settings, arguments.GetValue(markdown));
        });
        return command;
    }

    /// <summary>Creates the hidden command that runs <see cref="SdkClientProgram"/>.</summary>
    public static Command Peer()
    {
        var command = new Command("client-peer", "Run the .NET client process. Used by the client command.") { Hidden = true };
        command.SetAction((_, _) => SdkClientProgram.RunAsync());
        return command;
    }

    private static void Run(ClientSettings settings, bool writesPage)
    {
        IReadOnlyList<ResultRow> rows = new ClientRun(settings).Measure();
        Table table = ResultTable.Beside("Java", rows, "Clients (medians)");
        table.Show();
        int missed = rows.Count(static row => !row.IsMet);
        Console.WriteLine(ResultTable.Outcome(missed, rows.Count));
        if (writesPage)
            BenchmarkPage.Replace("client", $"Medians of {settings.Runs} runs of {settings.Duration.TotalSeconds:0.##} s.", table);
    }
}
