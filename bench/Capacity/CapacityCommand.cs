using System.CommandLine;
using Coordination.Bench.Footprint;
using Coordination.Bench.Load;
using Coordination.Bench.Native;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using Coordination.Protocol;

namespace Coordination.Bench.Capacity;

/// <summary>`capacity`: measures large trees and many sessions. The exit code is 1 if a session expires in the failover.</summary>
internal static class CapacityCommand
{
    private const double RestartTargetSeconds = 10;
    private const double Mega = 1024 * 1024;

    public static Command Create()
    {
        Option<int[]> znodes = Sizes("--znodes", "The sizes of the tree.", [1_000_000, 10_000_000]);
        Option<int[]> sessions = Sizes("--sessions", "The numbers of sessions. Each needs an open file.", [1_500, 15_000]);
        (Option<bool> jit, Option<bool> markdown) = (CommonOptions.Jit(), CommonOptions.Markdown());
        var command = new Command("capacity", "Measure a restart with a large tree, and a failover with many sessions.")
        {
            znodes, sessions, jit, markdown,
        };
        command.SetAction(arguments =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            bool Report(string section, Table table, int[] sizes, Func<Table, int, bool> addRow)
            {
                int missed = sizes.Count(size => !addRow(table, size));
                table.Show();
                if (arguments.GetValue(markdown))
                    BenchmarkPage.Replace(section, $"Each row is one run.", table);
                return missed == 0;
            }

            var fleets = new Table(
                "Three members", "Sessions", "All registered (s)", "Memory of three members (MB)", "All reconnected after the kill (s)",
                "Expired sessions", "A change seen by all (ms)", Table.MetColumn);
            var trees = new Table("A standalone server", "Znodes", "Memory (MB)", "Restart (s)", "Memory after the restart (MB)", Table.MetColumn);
            bool haveSurvived = Report("capacity-sessions", fleets, arguments.GetValue(sessions)!, AddFleet);
            Report("capacity-znodes", trees, arguments.GetValue(znodes)!, AddTree);
            return haveSurvived ? 0 : 1;
        });
        return command;
    }

    private static Option<int[]> Sizes(string name, string description, int[] defaults) =>
        new(name) { Description = description, AllowMultipleArgumentsPerToken = true, DefaultValueFactory = _ => defaults };

    private static bool AddTree(Table table, int znodes)
    {
        using ServerProcess server = KnownServers.Coordination(KnownServers.CoordinationName, []);
        string Resident() => Table.Number(ProcessUsage.Of(server.Id).ResidentBytes / Mega);
        DataLoader.OneParent(server.EndPoint, znodes);
        string filled = Resident();
        double seconds = server.Restart().TotalSeconds;
        table.Add(Table.Number(znodes), filled, Table.Number(seconds), Resident(), seconds <= RestartTargetSeconds ? "yes" : "NO");
        return seconds <= RestartTargetSeconds;
    }

    private static bool AddFleet(Table table, int sessions)
    {
        using EnsembleProcesses ensemble = KnownServers.CoordinationEnsemble();
        ServerProcess leader = ensemble.AwaitAll().Leader();
        ServerProcess survivor = ensemble.Servers.First(server => server != leader);
        using (ControlConnection setup = ControlConnection.Open(leader.EndPoint))
        {
            setup.Put(FleetClient.Registry, []);
            setup.Put(FleetClient.Configuration, []);
        }

        using var fleet = new Fleet(sessions, ensemble.EndPoints);
        TimeSpan registered = fleet.Measure(static () => { }, static client => client.IsConfirmed);
        long resident = ensemble.Target.Usage().ResidentBytes;
        TimeSpan reconnected = fleet.Measure(
            () =>
            {
                leader.Kill();
                Array.ForEach(fleet.Clients, static client => client.Reconfirm());
            },
            static client => client.IsConfirmed);

        // Wait one session timeout and one tick after the election, which is the latest that the new leader could expire a session.
        long end = Environment.TickCount64 + FleetClient.TimeoutMilliseconds + 2000;
        fleet.Measure(static () => { }, _ => Environment.TickCount64 > end);
        using WireSession writer = WireSession.Open(survivor.EndPoint);
        byte[] change = RequestFrames.Frame(OpCode.SetData, new SetDataRequest(FleetClient.Configuration, new byte[100], -1), 1);
        TimeSpan seen = fleet.Measure(() => writer.Send(change), static client => client.HasSeenChange);
        using ControlConnection control = ControlConnection.Open(survivor.EndPoint);
        int expired = sessions - control.CountChildren(FleetClient.Registry);
        table.Add(
            Table.Number(sessions), Table.Number(registered.TotalSeconds), Table.Number(resident / Mega),
            Table.Number(reconnected.TotalSeconds), $"{expired}", Table.Number(seen.TotalMilliseconds), expired == 0 ? "yes" : "NO");
        return expired == 0;
    }
}
