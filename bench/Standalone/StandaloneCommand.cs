using System.CommandLine;
using Coordination.Bench.Load;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Standalone;

/// <summary>`bars`: measures a standalone server.</summary>
internal static class StandaloneCommand
{
    public static Command Create()
    {
        Option<int> runs = CommonOptions.Runs(5);
        Option<double> seconds = CommonOptions.Seconds(0.8);
        Option<bool> markdown = CommonOptions.Markdown();
        Option<bool> quick = CommonOptions.Quick(markdown);
        Option<string[]> only = CommonOptions.Only();
        var clientTls = new Option<bool>("--client-tls") { Description = "Measure throughput with TLS between clients and server instead." };
        var command = new Command("bars", "Compare a standalone server with Apache ZooKeeper.")
        {
            runs, seconds, quick, markdown, only, clientTls,
        };
        command.SetAction(arguments =>
        {
            bool isQuick = arguments.GetValue(quick);
            var settings = new StandaloneSettings(
                isQuick ? 1 : arguments.GetValue(runs),
                TimeSpan.FromSeconds(isQuick ? 0.3 : arguments.GetValue(seconds)),
                TimeSpan.FromSeconds(isQuick ? 0.2 : 0.7),
                arguments.GetValue(only)!,
                WithMemory: !isQuick)
            {
                ApacheWarmUp = isQuick ? null : TimeSpan.FromSeconds(12),
            };
            if (!isQuick)
                KnownServers.UsePublished();
            if (arguments.GetValue(clientTls))
            {
                using var tls = new TlsRun(settings, arguments.GetValue(markdown));
                tls.ToClients();
            }
            else
            {
                Run(settings, arguments.GetValue(markdown));
            }
        });
        return command;
    }

    private static void Run(StandaloneSettings settings, bool writesPage)
    {
        List<ResultRow> rows = [.. new StandaloneRun(settings).Measure()];
        if (settings.WithMemory)
            rows.AddRange(StandaloneWorkloads.OnDedicatedServers.Where(part => settings.Wants(part.Name)).SelectMany(part => part.Measure(settings.Runs)));
        Table table = ResultTable.Of(rows);
        table.Show();
        int missed = rows.Count(row => !row.IsMet);
        Console.WriteLine(ResultTable.Outcome(missed, rows.Count));
        if (writesPage)
            BenchmarkPage.Replace("bars", $"Medians of {settings.Runs} runs of {settings.Duration.TotalSeconds:0.##} s.\n{WarmUp.ApacheNote}", table);
    }
}
