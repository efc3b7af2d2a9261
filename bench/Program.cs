using System.CommandLine;
using Coordination.Bench;
using Coordination.Bench.Backup;
using Coordination.Bench.Caching;
using Coordination.Bench.Capacity;
using Coordination.Bench.Changes;
using Coordination.Bench.Clients;
using Coordination.Bench.Dashboard;
using Coordination.Bench.Ensembles;
using Coordination.Bench.Etcd;
using Coordination.Bench.Locks;
using Coordination.Bench.Standalone;
using Coordination.Bench.Stubs;

var fsync = new Argument<bool>("fsync") { Description = "Whether writes are logged and fsynced." };
var port = new Argument<int>("port");
var directory = new Argument<string>("directory") { Description = "The directory for the log." };
var stubServer = new Command("stub-server", "Run one stub server. Used by the other commands.") { fsync, port, directory };
stubServer.Hidden = true;
stubServer.SetAction(arguments =>
{
    using var log = new StubLog(arguments.GetValue(directory)!);
    new EpollStub(log, arguments.GetValue(fsync)).Run(arguments.GetValue(port));
});

var root = new RootCommand("Benchmarks for Coordination. The manual's Benchmarks page explains the method.")
{
    StandaloneCommand.Create(),
    EnsembleCommand.Create(),
    EtcdCommand.Create(),
    CapacityCommand.Create(),
    CatchUpCommand.Create(),
    ClientCommand.Create(),
    LocksCommand.Create(),
    CacheCommand.Create(),
    ChangesCommand.Create(),
    DashboardCommand.Create(),
    BackupCommand.Create(),
    ToolCommand.Create(),
    PairedCommand.Create(),
    InheritedAclsCommand.Create(),
    DriveCommand.Create(),
    ClientCommand.Peer(),
    stubServer,
};
return await root.Parse(args).InvokeAsync();
