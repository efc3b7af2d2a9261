using System.CommandLine;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Clients;

/// <summary>`client`: compares the SDK with Curator and the Java client. The exit code is 1 if a target is missed.</summary>
internal static class ClientCommand
{
    private const int NotMet = 1;

    public static Command Create(string[] typed)
    {
        var runs = new Option<int>("--runs") { Description = "Number of runs. The median is reported.", DefaultValueFactory = _ => 5 };
        var seconds = new Option<double>("--seconds") { Description = "Seconds per workload in each run.", DefaultValueFactory = _ => 2 };
        var quick = new Option<bool>("--quick") { Description = "Run a short smoke test. The results are not meaningful." };
        var markdown = new Option<bool>("--markdown") { Description = "Also write the results to docs/internals/benchmarks.md." };
        var command = new Command("client", "Compare the SDK with Curator and the Java client. Exits with 1 if a target is missed.")
        {
            runs, seconds, quick, markdown,
        };
        command.SetAction(arguments =>
        {
            if (!KnownServers.ApacheIsInstalled || !ClientProcess.JavaIsInstalled)
            {
                Console.WriteLine("Not measured: Apache ZooKeeper, Curator or a Java compiler is missing. Run eng/install-peers.sh.");
                return 0;
            }

            bool isQuick = arguments.GetValue(quick);
            var settings = new ClientSettings(
                isQuick ? 1 : arguments.GetValue(runs),
                TimeSpan.FromSeconds(isQuick ? 0.2 : arguments.GetValue(seconds)),
                isQuick ? TimeSpan.Zero : TimeSpan.FromSeconds(5));
            int missed = Run(settings, arguments.GetValue(markdown), string.Join(' ', typed));
            return missed == 0 || isQuick ? 0 : NotMet;
        });
        return command;
    }

    /// <summary>The command line of <see cref="OurPeer"/>.</summary>
    public static Command Peer()
    {
        var command = new Command("client-peer", "Run the .NET client process. Used by the client command.") { Hidden = true };
        command.SetAction((_, _) => OurPeer.RunAsync());
        return command;
    }

    private static int Run(ClientSettings settings, bool writesPage, string typed)
    {
        IReadOnlyList<BarRow> rows = new ClientRun(settings).Measure();
        Table table = BarTable.Beside("Java", rows, "Clients (medians)");
        table.Show();
        int missed = rows.Count(static row => !row.IsMet);
        Console.WriteLine(BarTable.Outcome(missed, rows.Count));
        if (writesPage)
            BenchmarkPage.Replace(KnownServers.RepositoryRoot(), "client", Explain(table, settings, typed));
        return missed;
    }

    private static string Explain(Table table, ClientSettings settings, string typed) => BenchmarkPage.Section(
        typed,
        $"""
        Server build: {KnownServers.Build}. Medians of {settings.Runs} runs of {settings.Duration.TotalSeconds:0.##} s.
        Five-minute load average at the end of the run: {File.ReadAllText("/proc/loadavg").Split(' ')[1]}.
        """,
        table);
}
