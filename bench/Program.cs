using System.CommandLine;
using Coordination.Bench;
using Coordination.Bench.Backup;
using Coordination.Bench.Bars;
using Coordination.Bench.Changes;
using Coordination.Bench.Clients;
using Coordination.Bench.Dashboard;
using Coordination.Bench.Ensembles;
using Coordination.Bench.Footprint;
using Coordination.Bench.Locks;
using Coordination.Bench.Stubs;
using Coordination.Bench.Targets;

var runs = new Option<int>("--runs") { Description = "Number of runs per workload. The median is reported.", DefaultValueFactory = _ => 5 };
var seconds = new Option<double>("--seconds") { Description = "Seconds per workload in each run.", DefaultValueFactory = _ => 1.5 };
var quick = new Option<bool>("--quick") { Description = "Run a short smoke test. The results are not meaningful." };
var markdown = new Option<bool>("--markdown") { Description = "Also write the results to docs/internals/benchmarks.md." };
var section = new Option<string>("--section")
{
    Description = "The section of docs/internals/benchmarks.md that --markdown replaces.",
    DefaultValueFactory = _ => "compare",
};
var few = new Option<bool>("--few") { Description = "Run only the workloads with 100-byte values and at most 10 sessions." };
var servers = new Option<string[]>("--servers")
{
    Description = "Servers to measure: ours (Coordination), apache or stub. To add settings, write ours:transport=polling,sync=inPlace.",
    AllowMultipleArgumentsPerToken = true,
    DefaultValueFactory = _ => KnownServers.ApacheIsInstalled ? ["ours", "apache", "stub"] : ["ours", "stub"],
};

var compare = new Command("compare", "Compare servers or server settings across a matrix of workloads.")
{
    runs, seconds, quick, few, markdown, section, servers,
};
compare.SetAction(arguments =>
{
    bool isQuick = arguments.GetValue(quick);
    new Comparison(new ComparisonOptions
    {
        Servers = arguments.GetValue(servers)!,
        Cells = isQuick || arguments.GetValue(few) ? ComparisonOptions.QuickMatrix : ComparisonOptions.Matrix,
        Runs = isQuick ? 1 : arguments.GetValue(runs),
        Duration = TimeSpan.FromSeconds(isQuick ? 0.5 : arguments.GetValue(seconds)),
        WarmUp = TimeSpan.FromSeconds(isQuick ? 0.5 : 2),
        CommandLine = string.Join(' ', args),
        MarkdownSection = arguments.GetValue(markdown) ? arguments.GetValue(section) : null,
    }).Run();
    return 0;
});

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

var root = new RootCommand("Benchmarks for Coordination. See docs/internals/benchmarks.md for the method.") { compare, stubServer };
root.Add(BarsCommand.Create(args));
root.Add(PairedCommand.Create());
root.Add(EnsembleCommand.Create(args));
root.Add(ScalingCommand.Create(args));
root.Add(CatchUpCommand.Create(args));
root.Add(ClientCommand.Create(args));
root.Add(ClientCommand.Peer());
root.Add(LocksCommand.Create(args));
root.Add(LockGrowthCommands.Waiters());
root.Add(LockGrowthCommands.Names());
root.Add(ChangesCommand.Create(args));
root.Add(FootprintCommands.Memory(args));
root.Add(FootprintCommands.Start(args));
root.Add(ScrapeCommand.Create(args));
root.Add(DashboardCommand.Create());
root.Add(BackupCommand.Create(args));
root.Add(ToolCommand.Create());
root.Add(DriveCommand.Create());
root.Add(SnapshotCommand.Create());
return await root.Parse(args).InvokeAsync();
