using System.CommandLine;
using Coordination.Bench.Load;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using Coordination.Protocol;

namespace Coordination.Bench.Standalone;

/// <summary>`acls`: compares reads of open znodes under an application's root on two servers, with and without inherited ACLs.</summary>
internal static class InheritedAclsCommand
{
    private const string Root = "/apps/orders";

    // The reader comes last. The address may only prepare the znodes, so a read has to match an identity.
    private static readonly Acl[] RootAcl =
    [
        new(Permissions.Create | Permissions.Write, "ip", "127.0.0.1"),
        new(Permissions.All, "digest", DigestIdentity.Create("admin", "secret")),
        new(Permissions.Read, "digest", DigestIdentity.Create("operator", "secret")),
        new(Permissions.All, "digest", DigestIdentity.Create("orders", "secret")),
    ];

    public static Command Create()
    {
        (Option<int> runs, Option<double> seconds, Option<bool> jit) = (CommonOptions.Runs(61), CommonOptions.Seconds(0.1), CommonOptions.Jit());
        var command = new Command("acls", "Measure what coordination.inheritAcls costs on reads.") { runs, seconds, jit };
        command.SetAction(arguments =>
        {
            if (!arguments.GetValue(jit))
                KnownServers.UsePublished();
            Measure(arguments.GetValue(runs), TimeSpan.FromSeconds(arguments.GetValue(seconds)));
        });
        return command;
    }

    private static void Measure(int pairs, TimeSpan duration)
    {
        using ServerProcess off = KnownServers.Coordination("off", []);
        using ServerProcess on = KnownServers.Coordination("on", ["coordination.inheritAcls=true"]);
        ProtectRoot(off);
        ProtectRoot(on);
        var table = new Table($"On / off ({KnownServers.Build}, medians of pairs)", ["Workload", "ops/s off", "ops/s ratio", "p50 ratio", "CPU ratio"]);
        foreach ((int sessions, int pipeline, int levels) in new[] { (10, 10, 3), (1, 1, 3), (10, 100, 3), (10, 10, 20) })
        {
            LoadDriver[] drivers = [DriverFor(off, levels), DriverFor(on, levels)];
            Cell cell = new(Workload.Get, sessions, pipeline, 100);
            table.Add([$"get {sessions}x{pipeline}, {levels} levels", .. PairedCommand.Compare(side => drivers[side].Drive(cell, duration), pairs)]);
        }

        table.Show();
    }

    private static void ProtectRoot(ServerProcess server)
    {
        using ControlConnection control = ControlConnection.Open(server.EndPoint);
        control.Put("/apps", []);
        control.Put(Root, []);
        control.SetAcl(Root, RootAcl);
    }

    /// <summary>Creates a driver whose znodes are this many levels under the application's root.</summary>
    private static LoadDriver DriverFor(ServerProcess server, int levels)
    {
        using ControlConnection control = ControlConnection.Open(server.EndPoint);
        string parent = Root;
        for (int level = 1; level < levels; level++)
        {
            parent += "/section";
            control.Put(parent, []);
        }

        AuthPacket credentials = new(0, "digest", "orders:secret"u8.ToArray());
        return new LoadDriver(new LoadTarget(server.EndPoint, server.Id) { KeyParent = parent, Credentials = credentials });
    }
}
