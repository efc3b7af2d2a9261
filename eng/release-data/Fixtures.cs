using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Server.Tests.Releases;
using Coordination.Testing;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.ReleaseData;

/// <summary>Runs a release's servers and saves their data as fixtures. The servers are killed, so the logs keep their padding.</summary>
/// <param name="output">The directory that becomes the release's archive.</param>
internal sealed class Fixtures(string output)
{
    public async Task WriteStandaloneAsync()
    {
        string directory = Path.Combine(output, "standalone");
        int snapshotEvery = 100_000;
        int adminPort = FreePorts(1)[0];
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new()
        {
            DataDirectory = directory,
            TimeProvider = new PastTime(),
            Configure = options =>
            {
                Configure(options);
                options.SnapshotEvery = snapshotEvery;
                options.Admin.Port = adminPort;
            },
        });
        CoordinationClient client = RecordedState.Connect(server.ConnectionString);
        await Content.WriteZnodesAsync(client, "/in-snapshot");

        // Replayed transactions count toward snapCount, so the first write after this restart triggers a snapshot.
        snapshotEvery = 10;
        await server.RestartAsync();
        await ReconnectAsync(client);
        await client.SetAsync("/in-snapshot", "last write before the snapshot"u8.ToArray());
        string files = Path.Combine(directory, "version-2");
        await WaitAsync(() => Directory.GetFiles(files, "snapshot.*").Length > 1);
        string kept = Directory.GetFiles(files, "snapshot.*").Single(static file => Path.GetExtension(file) != ".0");
        snapshotEvery = 100_000;
        await server.RestartAsync();
        await ReconnectAsync(client);

        await Content.WriteZnodesAsync(client, "/in-log");
        await Content.WriteRecipesAsync(client);
        DirectoryInfo recovery = Directory.CreateTempSubdirectory("recovery-");
        using IDisposable application = await HostedContent.WriteAsync(client, server.ConnectionString, recovery.FullName);
        await KeepRecoveryFileAsync(recovery, server.ConnectionString);
        using IDisposable workers = await WorkContent.WriteAsync(client, server.ConnectionString);
        (IDisposable Working, IDisposable Failing) group = await StandbyContent.WriteAsync(client, server.ConnectionString);
        using IDisposable working = group.Working, failing = group.Failing;
        using IDisposable rejecting = await RejectionContent.WriteAsync(client, server.ConnectionString);
        using IDisposable deadlocked = await DeadlockContent.WriteAsync(client, server.ConnectionString);
        await Content.WriteKeptAclsAsync(client, server.ConnectionString);
        await AttemptContent.WriteAsync(client, server.ConnectionString);
        await ListContent.WriteAsync(client, server.ConnectionString, Path.Combine(output, "fallback"));
        await OrleansRows.WriteAsync(client);
        await WriteProtectedTextAsync(server.ConnectionString);
        await WriteFallbackFileAsync(server.ConnectionString);
        await new ToolFiles(Path.Combine(output, "tool")).WriteAsync(server.ConnectionString, $"127.0.0.1:{adminPort}");
        await RecordAsync("standalone", client);

        // Kill the server before disposing the client, so that the session and its locks remain in the stored data.
        await server.KillAsync();
        await client.DisposeAsync();

        // Keep only the middle snapshot, so that a server must both load a snapshot and replay the log. With the first snapshot, replaying
        // the whole log would be enough to pass the test. With the last one, from the backup, there would be nothing to replay.
        foreach (string snapshot in Directory.GetFiles(files, "snapshot.*").Except([kept]))
            File.Delete(snapshot);
    }

    /// <summary>Records an ensemble of three server processes, each with a zoo.cfg.</summary>
    public async Task WriteEnsembleAsync()
    {
        string directory = Path.Combine(output, "ensemble");
        int[] ports = FreePorts(9);
        string[] members =
        [
            .. Enumerable.Range(0, 3).Select(i =>
                $"server.{i + 1}=127.0.0.1:{ports[i + 3]}:{ports[i + 6]}:{(i < 2 ? "participant" : "observer")};127.0.0.1:{ports[i]}"),
        ];
        List<Process> servers = [];
        try
        {
            for (int id = 1; id <= 3; id++)
                servers.Add(StartMember(Path.Combine(directory, $"{id}"), id, members));
            await FillEnsembleAsync("ensemble", [.. ports[..3].Select(static port => $"127.0.0.1:{port}")]);
        }
        finally
        {
            foreach (Process server in servers)
            {
                server.Kill();
                await server.WaitForExitAsync();
            }
        }

        await HideDirectoryAsync(directory, "zoo.cfg*");
        await HideOriginAsync(directory);
    }

    /// <summary>Records three embedded members, which have no zoo.cfg and keep their configuration in ensemble.dynamic.</summary>
    public async Task WriteEmbeddedEnsembleAsync()
    {
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(2, new()
        {
            DataDirectory = Path.Combine(output, "embedded-ensemble"),
            Observers = 1,
            Configure = static (_, options) => Configure(options),
        });
        await FillEnsembleAsync("embedded-ensemble", [.. ensemble.Members.Select(static member => member.ConnectionString)]);
    }

    /// <summary>Records three members in their second epoch. Member 3 has repaired itself once, and is marked for another repair.</summary>
    public async Task WriteRepairAsync()
    {
        string directory = Path.Combine(output, "repair");
        await using EmbeddedEnsemble ensemble =
            await EmbeddedEnsemble.StartAsync(3, new() { DataDirectory = directory, Configure = static (_, options) => Configure(options) });
        string files = Path.Combine(ensemble[3].DataDirectory, "version-2");

        await WriteAndKillAsync("/first-epoch");
        await DamageThirdMemberAsync();
        await ensemble.RestartAsync(1);
        await ensemble.RestartAsync(2);
        await ensemble.WaitForMemberAsync(3);
        await WriteAndKillAsync("/second-epoch");
        await DamageThirdMemberAsync();
        await ensemble.KillAsync(3);
        await HideDirectoryAsync(directory, "needsResync");

        async Task WriteAndKillAsync(ZnodePath path)
        {
            await using (CoordinationClient client = RecordedState.Connect(ensemble.ConnectionString))
            {
                await client.CreateAsync(path);
                await File.WriteAllLinesAsync(Expected("repair.tree.txt"), await RecordedState.TreeAsync(client));
            }

            // Lets every member write its log and its commit record.
            await Task.Delay(TimeSpan.FromSeconds(2));
            await Task.WhenAll(ensemble.Members.Select(member => ensemble.KillAsync(member.Id).AsTask()));
        }

        // Corrupts a byte of the first transaction, because damage at the end of a log would look like an interrupted write.
        async Task DamageThirdMemberAsync()
        {
            string log = Directory.GetFiles(files, "log.*").Max(StringComparer.Ordinal)!;
            byte[] bytes = await File.ReadAllBytesAsync(log);
            bytes[40] ^= 0xff;
            await File.WriteAllBytesAsync(log, bytes);
            await ensemble.RestartAsync(3);
            if (!File.Exists(Path.Combine(files, "needsResync")))
                throw new InvalidOperationException("Member 3 did not mark its damaged log for repair.");
        }
    }

    /// <summary>Replaces the directory's absolute path with <c>{directory}</c> in the files that match the pattern.</summary>
    public static async Task HideDirectoryAsync(string directory, string pattern)
    {
        foreach (string file in Directory.GetFiles(directory, pattern, SearchOption.AllDirectories))
        {
            string text = await File.ReadAllTextAsync(file);
            await File.WriteAllTextAsync(file, text.Replace(directory, "{directory}", StringComparison.Ordinal));
        }
    }

    /// <summary>Replaces the directory and this machine's name in the <c>members.local</c> files.</summary>
    public static async Task HideOriginAsync(string directory)
    {
        await HideDirectoryAsync(directory, "members.local");
        foreach (string file in Directory.GetFiles(directory, "members.local", SearchOption.AllDirectories))
        {
            string text = await File.ReadAllTextAsync(file);
            await File.WriteAllTextAsync(file, text.Replace($"host={Dns.GetHostName()}\n", "host={host}\n", StringComparison.Ordinal));
        }
    }

    private static void Configure(CoordinationServerOptions options)
    {
        options.LogPreallocation = 4096;
        options.ExtendedTypes = true;
        options.ReconfigEnabled = true;
        options.MaxSessionTimeout = RecordedState.SessionTimeout;
        options.ContainerCheckInterval = TimeSpan.FromDays(1);
        options.Security.SuperDigest = RecordedState.SuperDigest;
    }

    private static Process StartMember(string directory, int id, string[] members)
    {
        Directory.CreateDirectory(directory);
        File.WriteAllText(Path.Combine(directory, "myid"), $"{id}\n");
        string file = Path.Combine(directory, "zoo.cfg");
        File.WriteAllLines(file,
        [
            $"dataDir={directory}", "tickTime=200", "initLimit=100", "syncLimit=50", "preAllocSize=4", "extendedTypesEnabled=true",
            "reconfigEnabled=true", $"maxSessionTimeout={RecordedState.SessionTimeout.TotalMilliseconds}",
            "znode.container.checkIntervalMs=86400000", $"DigestAuthenticationProvider.superDigest={RecordedState.SuperDigest}", .. members,
        ]);
        return Process.Start("dotnet", [Path.Combine(AppContext.BaseDirectory, "server", "Coordination.Server.dll"), file]);
    }

    /// <summary>Writes znodes both before and after promoting member 3 from observer to voter.</summary>
    private async Task FillEnsembleAsync(string name, string[] members)
    {
        CoordinationClient client = RecordedState.Connect(members[0]);
        await client.ConnectAsync();
        await Content.WriteZnodesAsync(client, "/before-reconfiguration");
        await using (CoordinationClient observer = RecordedState.Connect(members[2]))
            await observer.SyncAsync(ZnodePath.Root);

        QuorumMember third = (await client.GetConfigAsync())!.Find(3)!;
        await client.ReconfigureAsync(new() { Joining = [new(3, QuorumRole.Participant, third.Addresses, third.ClientAddress)] });
        await Task.Delay(TimeSpan.FromSeconds(3));
        await ReconnectAsync(client);
        await Content.WriteZnodesAsync(client, "/after-reconfiguration");
        await File.WriteAllLinesAsync(Expected($"{name}.members.txt"), await RecordedState.MembersAsync(client));
        await RecordAsync(name, client);
        await client.DetachAsync();

        // Lets the slowest member write the last transaction to its log.
        await Task.Delay(TimeSpan.FromSeconds(1));
    }

    private async Task RecordAsync(string name, CoordinationClient client)
    {
        await File.WriteAllLinesAsync(Expected($"{name}.tree.txt"), await RecordedState.TreeAsync(client));
        await File.WriteAllLinesAsync(Expected($"{name}.session.txt"), RecordedState.Format(client.ExportSession()!));
    }

    private async Task WriteProtectedTextAsync(string connectionString)
    {
        ServiceCollection services = new();
        services.AddLogging().AddCoordination(connectionString).PersistDataProtectionKeys();
        services.AddDataProtection().SetApplicationName("shop");
        await using ServiceProvider provider = services.BuildServiceProvider();
        await File.WriteAllLinesAsync(Expected("protected.txt"), [provider.GetDataProtector("cookies").Protect("ann")]);
    }

    private async Task WriteFallbackFileAsync(string connectionString)
    {
        string file = Path.Combine(output, "fallback.json");
        using var configuration = (IDisposable)new ConfigurationBuilder()
            .AddCoordination(connectionString, "/config", source => source.FallbackFile = file).Build();
        await WaitAsync(() => File.Exists(file));
    }

    private async Task KeepRecoveryFileAsync(DirectoryInfo recovery, string connectionString)
    {
        await WaitAsync(() => recovery.GetFiles() is [{ Length: > 0 }]);

        // File.Copy would fail, because the running client has locked the file.
        using Process copy = Process.Start("cp", ["-r", recovery.FullName, Path.Combine(output, "recovery")]);
        await copy.WaitForExitAsync();
        if (copy.ExitCode != 0)
            throw new IOException("Cannot copy the recovery file.");
        recovery.Delete(recursive: true);
        await File.WriteAllLinesAsync(Expected("recovery.servers.txt"), [connectionString]);
    }

    private string Expected(string file) => Path.Combine(output, "expected", file);

    /// <summary>
    /// Waits for a connection by sending a read, because the client retries reads after a connection loss, but not writes.
    /// </summary>
    private static async Task ReconnectAsync(CoordinationClient client) => await client.ExistsAsync(ZnodePath.Root);

    private static async Task WaitAsync(Func<bool> condition)
    {
        using CancellationTokenSource timeout = new(Hang.Limit);
        while (!condition())
            await Task.Delay(20, timeout.Token);
    }

    public static int[] FreePorts(int count)
    {
        List<TcpListener> listeners = [.. Enumerable.Range(0, count).Select(static _ => new TcpListener(IPAddress.Loopback, 0))];
        listeners.ForEach(static listener => listener.Start());
        int[] ports = [.. listeners.Select(static listener => ((IPEndPoint)listener.LocalEndpoint).Port)];
        listeners.ForEach(static listener => listener.Dispose());
        return ports;
    }

    /// <summary>A clock that starts on 1 January 2025, so that a short TTL has expired on any machine that runs the tests.</summary>
    private sealed class PastTime : TimeProvider
    {
        private readonly TimeSpan _offset = DateTimeOffset.UtcNow - new DateTimeOffset(2025, 1, 1, 0, 0, 0, TimeSpan.Zero);

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() - _offset;
    }
}
