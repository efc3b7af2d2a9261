using System.Net;
using System.Net.Sockets;
using Coordination.Client;
using Coordination.Recipes;
using Coordination.Server;
using Microsoft.Extensions.DependencyInjection;

namespace Coordination.Platform.Probe;

/// <summary>Scenarios that run on the platform under test and print what they observe. Platform.Tests asserts on that output.</summary>
internal static class Scenarios
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>Starts a server, adds a znode while holding a lock, and serves until standard input closes.</summary>
    public static async Task ServeAsync(string directory)
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(new EmbeddedServerOptions { DataDirectory = directory });
        ServiceCollection services = new();
        services.AddCoordination(options => options.ConnectionString = server.ConnectionString).AddLocks("/locks");
        await using ServiceProvider provider = services.BuildServiceProvider();
        IDistributedLock writer = provider.GetRequiredService<IDistributedLockProvider>().CreateLock("writer");
        int count;
        await using (await writer.AcquireAsync(Timeout))
            count = await AddAsync(provider.GetRequiredService<ICoordinationClient>(), 1);

        Console.WriteLine($"serving: process {Environment.ProcessId}, znodes {count}");
        await Console.In.ReadToEndAsync();
    }

    /// <summary>Stops, kills and restarts a server in this process, with enough writes to create and purge snapshots.</summary>
    public static async Task RestartAsync(string directory)
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync(
            new EmbeddedServerOptions { DataDirectory = directory, Configure = static options => options.SnapshotEvery = 4 });
        await using CoordinationClient client = CoordinationClient.Create(server.ConnectionString);
        await AddAsync(client, 20);
        await server.RestartAsync();
        await AddAsync(client, 20);
        await server.KillAsync();
        await server.RestartAsync();
        await AddAsync(client, 20);
        await server.StopAsync();

        // Files that are restored from a backup are often read-only.
        string[] snapshots = Directory.GetFiles(Path.Combine(directory, "version-2"), "snapshot.*");
        foreach (string snapshot in snapshots)
            File.SetAttributes(snapshot, FileAttributes.ReadOnly);
        await server.RestartAsync();
        Console.WriteLine($"znodes {await AddAsync(client, 0)}");
    }

    /// <summary>
    /// Checks that the client skips a dead server as soon as the connection is refused. The session timeout is so long that waiting for one
    /// dead server could use up the whole connect timeout. Connects several times, because the client shuffles the servers.
    /// </summary>
    public static async Task ConnectPastDeadServersAsync()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        string servers = string.Join(',', [.. Enumerable.Range(0, 7).Select(static _ => DeadAddress()), server.ConnectionString]);
        for (int i = 0; i < 6; i++)
        {
            await using CoordinationClient client = CoordinationClient.Create(servers, static options =>
            {
                options.SessionTimeout = TimeSpan.FromMinutes(15);
                options.ConnectTimeout = Timeout;
            });
            await client.ConnectAsync();
        }

        Console.WriteLine("connected");
    }

    /// <summary>Makes a link refuse connections, restores it, and then checks that the server removes its temporary directory.</summary>
    public static async Task RefuseAndRestoreLinkAsync()
    {
        EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using (server)
        {
            await using EmbeddedLink link = server.OpenLink();
            await using CoordinationClient client = CoordinationClient.Create(link.ConnectionString);
            await AddAsync(client, 1);
            await link.RefuseAsync();

            // macOS refuses a connection only if no socket is bound to the port.
            using (Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp))
            {
                socket.ExclusiveAddressUse = true;
                socket.Bind(IPEndPoint.Parse(link.ConnectionString));
            }

            link.Restore();
            Console.WriteLine($"znodes {await AddAsync(client, 1)}");
        }

        Console.WriteLine($"directory exists: {Directory.Exists(server.DataDirectory)}");
    }

    /// <summary>
    /// Kills and restarts the leader of three members, and then restarts a follower with an empty disk. The former leader catches up from
    /// the log, and the follower installs a snapshot.
    /// </summary>
    public static async Task FailOverAsync(string directory)
    {
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(3, new()
        {
            DataDirectory = directory,
            InitLimit = 150,
            SyncLimit = 150,
            Configure = static (_, options) => (options.SnapshotEvery, options.Ensemble.HeartbeatTimeout) = (10, TimeSpan.FromSeconds(20)),
        });
        EmbeddedMember killed = await ensemble.WaitForLeaderAsync();
        await AddThroughAsync(killed, 20);
        await ensemble.KillAsync(killed.Id);
        EmbeddedMember leader = await ensemble.WaitForLeaderAsync();
        await AddThroughAsync(leader, 20);
        await ensemble.RestartAsync(killed.Id);
        Console.WriteLine($"former leader: {await AddThroughAsync(killed, 1)}");

        EmbeddedMember follower = ensemble.Members.Single(member => member != killed && member != leader);
        await ensemble.KillAsync(follower.Id);
        Directory.Delete(Path.Combine(follower.DataDirectory, "version-2"), recursive: true);
        await ensemble.RestartAsync(follower.Id);
        Console.WriteLine($"emptied follower: {await AddThroughAsync(follower, 1)}");

        async Task<int> AddThroughAsync(EmbeddedMember member, int count)
        {
            await ensemble.WaitForMemberAsync(member.Id);
            await using CoordinationClient client = CoordinationClient.Create(member.ConnectionString, static options =>
            {
                options.SessionTimeout = TimeSpan.FromMinutes(1);
                options.ConnectTimeout = Timeout;
                options.OperationTimeout = Timeout;
            });
            return await AddAsync(client, count);
        }
    }

    /// <summary>Adds znodes under /items and returns their total number.</summary>
    private static async Task<int> AddAsync(ICoordinationClient client, int count)
    {
        // Start with a read, which the client retries after a server restart. A write on the old connection would have an unknown outcome.
        if (await client.ExistsAsync("/items") is null)
            await client.CreateAsync("/items");
        for (int i = 0; i < count; i++)
            await client.CreateAsync($"/items/{Guid.NewGuid():n}");
        return await client.CountDescendantsAsync("/items");
    }

    private static string DeadAddress()
    {
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return socket.LocalEndPoint!.ToString()!;
    }
}
