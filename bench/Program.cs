using System.CommandLine;
using Coordination.Bench;
using Coordination.Bench.Arrivals;
using Coordination.Bench.Backup;
using Coordination.Bench.Caching;
using Coordination.Bench.Capacity;
using Coordination.Bench.Changes;
using Coordination.Bench.Clients;
using Coordination.Bench.Dashboard;
using Coordination.Bench.Discovery;
using Coordination.Bench.Ensembles;
using Coordination.Bench.Etcd;
using Coordination.Bench.Failures;
using Coordination.Bench.Hosts;
using Coordination.Bench.Locks;
using Coordination.Bench.Partitions;
using Coordination.Bench.Partitions.Faults;
using Coordination.Bench.Requests;
using Coordination.Bench.Standalone;
using Coordination.Bench.Stubs;
using Coordination.Bench.Tls;

// The application's startup time is measured, so it does not build the commands.
if (args is [SdkApplication.Verb, .. var settings])
    return await SdkApplication.RunAsync(settings);

// This one restarts all the time, and building the commands would take CPU time from the other instances.
if (args is [FaultApplication.Verb, var sdk, var fault, .. var connection])
{
    await FaultApplication.RunAsync(sdk, fault, connection);
    return 0;
}

if (args is [LockedApplication.Verb, var kind, var release, .. var hostSettings])
{
    await LockedApplication.RunAsync(kind, release, hostSettings);
    return 0;
}

var fsync = new Argument<bool>("fsync") { Description = "Whether writes are logged and fsynced." };
var port = new Argument<int>("port");
var directory = new Argument<string>("directory") { Description = "The directory for the log." };
var tlsPort = new Argument<int>("tls-port") { DefaultValueFactory = _ => 0 };
var certificate = new Argument<string?>("certificate") { DefaultValueFactory = _ => null };
var stubServer = new Command("stub-server", "Run one stub server. Used by the other commands.") { fsync, port, directory, tlsPort, certificate };
stubServer.Hidden = true;
stubServer.SetAction(arguments =>
{
    using var log = new StubLog(arguments.GetValue(directory)!);
    new EpollStub(log, arguments.GetValue(fsync)).Run(arguments.GetValue(port), arguments.GetValue(tlsPort), arguments.GetValue(certificate));
});

var root = new RootCommand("Benchmarks for Coordination. The manual's Benchmarks page explains the method.")
{
    FailuresCommand.Create(),
    ArrivalsCommand.Create(),
    TlsCommand.Create(),
    StandaloneCommand.Create(),
    EnsembleCommand.Create(),
    EtcdCommand.Create(),
    CapacityCommand.Create(),
    FleetCommand.Create(),
    CatchUpCommand.Create(),
    ClientCommand.Create(),
    LocksCommand.Create(),
    RushCommand.Create(),
    RequestsCommand.Create(),
    PartitionsCommand.Create(),
    PartitionFaultsCommand.Create(),
    CacheCommand.Create(),
    ChangesCommand.Create(),
    DashboardCommand.Create(),
    BackupCommand.Create(),
    ToolCommand.Create(),
    HostStartCommand.Create(),
    DiscoveryCommand.Create(),
    PairedCommand.Create(),
    InheritedAclsCommand.Create(),
    DriveCommand.Create(),
    ClientCommand.Peer(),
    PartitionWorker.Create(),
    stubServer,
};
return await root.Parse(args).InvokeAsync();
