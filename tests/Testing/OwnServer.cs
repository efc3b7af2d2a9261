namespace Coordination.Testing;

/// <summary>A Coordination server as a user starts it: a process with a <c>zoo.cfg</c>.</summary>
public sealed class OwnServer : ServerProcess
{
    private const int AddressRefused = 5;

    private OwnServer(ServerProcessOptions options)
        : base(options)
    {
    }

    /// <summary>Starts a server and waits until it serves.</summary>
    public static Task<OwnServer> StartAsync(ServerProcessOptions? options = null, CancellationToken cancellationToken = default) =>
        StartAsync(new OwnServer(options ?? new ServerProcessOptions()), cancellationToken);

    private protected override RunningProcess Launch(string configurationFile, string workingDirectory) => RunningProcess.Start(
        ServerProgram.Command[0],
        [
            .. ServerProgram.Command.Skip(1),
            configurationFile,
            .. PropertyArguments(
                ("zookeeper.extendedTypesEnabled", "true"),
                ("zookeeper.4lw.commands.whitelist", "*"),
                ("zookeeper.preAllocSize", "1024")),
        ],
        new ProcessOptions { WorkingDirectory = workingDirectory, Environment = Options.Environment });

    private protected override bool FoundItsPortTaken(RunningProcess process) => process.ExitCode == AddressRefused;
}
