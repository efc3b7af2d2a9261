using System.CommandLine;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Capacity;

/// <summary>`fleet`: measures many clients that connect at once. How many sessions survive depends on the CPU, so an expiry only misses a target.</summary>
internal static class FleetCommand
{
    public static Command Create()
    {
        Option<int[]> sessions = new("--sessions")
        {
            Description = "The numbers of sessions. Each needs an open file.",
            AllowMultipleArgumentsPerToken = true,
            DefaultValueFactory = _ => [2_000, 3_000, 4_000, 9_000],
        };
        (Option<string[]> only, Option<bool> jit, Option<bool> markdown) = (CommonOptions.Only(), CommonOptions.Jit(), CommonOptions.Markdown());
        only.AcceptOnlyFromAmong("plain", "tls", "cpu", "overload");
        var command = new Command("fleet", "Measure reconnecting sessions with and without TLS, and the cost and rate of TLS handshakes.")
        {
            sessions, only, jit, markdown, BareTlsServer.Command(),
        };
        command.SetAction(async (arguments, _) =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            bool IsSelected(string name) => arguments.GetValue(only) is not [_, ..] names || names.Contains(name, StringComparer.Ordinal);
            void Report(string section, Table table)
            {
                table.Show();
                if (arguments.GetValue(markdown))
                    BenchmarkPage.Replace(section, $"Each row is one run.", table);
            }

            Table fleets = FleetRun.CreateTable();
            if (IsSelected("plain"))
                await FleetRun.AddAsync(fleets, arguments.GetValue(sessions)!.Max(), usesTls: false);
            foreach (int size in IsSelected("tls") ? arguments.GetValue(sessions)! : [])
                await FleetRun.AddAsync(fleets, size, usesTls: true);
            if (IsSelected("plain") || IsSelected("tls"))
                Report("fleet-sessions", fleets);

            Table handshakes = HandshakeRuns.CreateTable();
            if (IsSelected("cpu"))
                await HandshakeRuns.AddCpuAsync(handshakes);
            if (IsSelected("overload"))
                await HandshakeRuns.AddOverloadAsync(handshakes);
            if (IsSelected("cpu") || IsSelected("overload"))
                Report("fleet-handshakes", handshakes);
        });
        return command;
    }
}
