namespace Coordination.Frameworks.Tests.FencedWrites;

/// <summary>Debian's PostgreSQL on loopback, with temporary data.</summary>
internal sealed class PostgreSqlServer : IAsyncDisposable
{
    private readonly TempDirectory _directory = new("postgresql-");
    private readonly int _port = LoopbackPort.Free();

    public string ConnectionString => $"Host=127.0.0.1;Port={_port};Username=postgres;Database=bank;GSS Encryption Mode=Disable";

    public async Task StartAsync()
    {
        Peers.Require(Peer.PostgreSql);
        if (Environment.IsPrivilegedProcess)
            await ProcessRunner.CheckAsync("chown", ["postgres", _directory.Path]);
        await RunAsync("initdb", "--username=postgres", "--auth=trust", "--no-sync", "--no-locale");
        await RunAsync("pg_ctl", "--log=log", $"--options=-F -h 127.0.0.1 -p {_port} -k {_directory.Path}", "start");
    }

    public async ValueTask DisposeAsync()
    {
        if (File.Exists(_directory.Combine("data/postmaster.pid")))
            await RunAsync("pg_ctl", "--mode=immediate", "stop");
        _directory.Dispose();
    }

    private async Task RunAsync(string program, params string[] arguments)
    {
        string newest = Directory.GetDirectories(Peers.PostgreSqlVersions).Max(StringComparer.Ordinal)!;

        // PostgreSQL refuses to run as root.
        string[] asOwner = Environment.IsPrivilegedProcess ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"] : [];
        string[] command = [.. asOwner, Path.Combine(newest, "bin", program), "--pgdata=data", .. arguments];
        await ProcessRunner.CheckAsync(command[0], command[1..], new ProcessOptions { WorkingDirectory = _directory.Path });
    }
}
