using System.CommandLine;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Capacity;

/// <summary>`fleet`: measures many clients that connect at once. The exit code is 1 if a session expires or a target is missed.</summary>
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

            bool isMet = true;
            Table fleets = FleetRun.CreateTable();
            if (IsSelected("plain"))
                isMet &= await FleetRun.AddAsync(fleets, arguments.GetValue(sessions)!.Max(), usesTls: false);
            foreach (int size in IsSelected("tls") ? arguments.GetValue(sessions)! : [])
                isMet &= await FleetRun.AddAsync(fleets, size, usesTls: true);
            if (IsSelected("plain") || IsSelected("tls"))
                Report("fleet-sessions", fleets);

            Table handshakes = HandshakeRuns.CreateTable();
            if (IsSelected("cpu"))
                isMet &= await HandshakeRuns.AddCpuAsync(handshakes);
            if (IsSelected("overload"))
                isMet &= await HandshakeRuns.AddOverloadAsync(handshakes);
            if (IsSelected("cpu") || IsSelected("overload"))
                Report("fleet-handshakes", handshakes);
            return isMet ? 0 : 1;
        });
        return command;
    }
}
