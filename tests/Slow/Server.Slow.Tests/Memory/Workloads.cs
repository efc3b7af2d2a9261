using System.Globalization;
using System.Net;
using Coordination.Protocol;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Memory;

/// <summary>Workloads of healthy clients. Each starts its own servers of one release, and throws if they do not serve it.</summary>
internal sealed class Workloads(MemberKind kind, ITestOutputHelper output) : IAsyncDisposable
{
    private readonly ClientFleet _fleet = new();
    private CappedServers? _servers;

    public async ValueTask DisposeAsync()
    {
        if (_servers is not null)
        {
            output.WriteLine(_servers.ToString());
            await _servers.DisposeAsync();
        }

        _fleet.Dispose();
    }

    /// <summary>A follower stops. Its clients resume their sessions and watches on the other members, which still accept new clients.</summary>
    public async Task FailOverAsync(int clients, int watches, bool usesTls = false)
    {
        CappedServers servers = await StartAsync(3, heapMiB: 192, usesTls);
        MemberProcess failing = servers.Members[(await servers.ServeAsync() + 1) % 3];
        MemberProcess[] others = [.. servers.Members.Except([failing])];
        string[][] paths = [.. Enumerable.Range(0, watches).Select(static i => $"/catalog/items/{i:d10}").Chunk(250)];
        List<ConnectResponse> moving = [];
        for (int i = 0; i < clients; i++)
        {
            RawClient client = await ConnectAsync(servers.Members[i % 3]);
            foreach (string[] chunk in paths)
                await WatchAsync(client, chunk);
            if (servers.Members[i % 3] == failing)
                moving.Add(client.Session);
        }

        await failing.KillAsync();

        foreach ((int index, ConnectResponse session) in moving.Index())
        {
            RawClient resumed = await _fleet.ConnectAsync(others[index % 2], IPAddress.Loopback, session);
            Assert.Equal(session.SessionId, resumed.Session.SessionId);
            foreach (string[] chunk in paths)
                AssertOk(await resumed.CallAsync(OpCode.SetWatches, new SetWatches(0, [], chunk, [])));
        }

        foreach (MemberProcess member in others)
            AssertOk(await (await ConnectAsync(member)).CreateAsync($"/lock{member.Id}", [], CreateMode.Ephemeral));
    }

    /// <summary>The children of one parent fill the tree, beside 500 clients.</summary>
    public async Task ListFullTreeAsync(int heapMiB, int nameLength)
    {
        MemberProcess server = (await StartAsync(1, heapMiB)).Members[0];
        for (int i = 0; i < 500; i++)
            await ConnectAsync(server);
        RawClient client = await ConnectAsync(server);
        await client.CreateAsync("/p", []);
        MultiOperation create = new(OpCode.Create, $"/p/{new string('n', nameLength - 10)}", [], Acl.Open, CreateMode.PersistentSequential);
        MultiRequest batch = new([.. Enumerable.Repeat(create, 1000)]);
        int children = 0;
        while (await client.CallAsync(OpCode.Multi, batch) is { Header.Error: ErrorCode.Ok } reply && reply.As<MultiResponse>().Results[^1].Error == ErrorCode.Ok)
            children += batch.Operations.Count;

        Assert.True(children > 50_000);
        for (int i = 0; i < 5; i++)
        {
            RawReply listing = await (await ConnectAsync(server)).CallAsync(OpCode.GetChildren, new GetChildrenRequest("/p", Watch: false));
            AssertOk(listing);
            Assert.Equal(sizeof(int) + (children * (sizeof(int) + nameLength)), listing.Body.Length);
        }
    }

    /// <summary>One follower gets a limit in KiB that was meant as MiB.</summary>
    public async Task MistypeLimitAsync()
    {
        CappedServers servers = await StartAsync(3, heapMiB: 192);
        int leader = await servers.ServeAsync();
        MemberProcess follower = servers.Members[(leader + 1) % 3];
        RawClient client = await ConnectAsync(servers.Members[leader]);
        await follower.KillAsync();
        await File.AppendAllLinesAsync(follower.ConfigurationFile, ["coordination.memoryLimitInKb=2048"], Cancellation);
        follower.Start();
        await servers.LogsAsync(leader, "The memory limit (coordination.memoryLimitInKb)");
        await servers.ServeAsync();

        AssertOk(await client.CreateAsync("/running", new byte[500_000]));
        await follower.KillAsync();
        AssertOk(await client.CreateAsync("/stopped", new byte[500_000]));
    }

    /// <summary>Every session that a server admits reads and writes at once. The process must fit into its container.</summary>
    public async Task WriteFromAllSessionsAsync(int heapMiB, bool usesTls, int size, bool fillsTree = true)
    {
        CappedServers servers = await StartAsync(3, heapMiB, usesTls);
        MemberProcess leader = servers.Members[await servers.ServeAsync()];
        RawClient first = await ConnectAsync(leader);
        int values = fillsTree ? await first.FillTreeAsync(size) : 1;
        if (!fillsTree)
            AssertOk(await first.CreateAsync("/n0", []));
        List<RawClient> clients = await _fleet.ConnectAllAsync(leader, IPAddress.Loopback);
        byte[] value = new byte[size];

        int reconnects = 0;
        using SemaphoreSlim handshakes = new(16);
        await Task.WhenAll(clients.Select(async (client, i) =>
        {
            // Only a full tree leaves too little memory for the TLS buffers of all sessions.
            while (await Record.ExceptionAsync(() => WriteAndReadAsync(client, $"/n{i % values}", value)) is { } error)
            {
                Assert.True(usesTls && fillsTree && error is IOException && Interlocked.Increment(ref reconnects) < 2 * clients.Count, $"{error}");
                await handshakes.WaitAsync(Cancellation);
                Task<RawClient> resuming = _fleet.ConnectAsync(leader, IPAddress.Loopback, client.Session);
                await Task.WhenAny(resuming);
                handshakes.Release();
                client = await resuming;
            }
        }));

        // A container can reclaim the pages of files, such as the program's code.
        long peakMiB = (Kibibytes(leader, "VmHWM") - Kibibytes(leader, "RssFile")) >> 10;
        TestReport.Line($"{kind}, heap of {heapMiB} MiB, TLS {usesTls}: {clients.Count} sessions, {reconnects} reconnects, at most {peakMiB} MiB");
        Assert.InRange(peakMiB, 0, heapMiB / 3 * 4);
    }

    public async Task<int> CountSessionsAsync(int heapMiB, bool usesTls) =>
        (await _fleet.ConnectAllAsync((await StartAsync(1, heapMiB, usesTls)).Members[0], IPAddress.Loopback)).Count;

    private static long Kibibytes(MemberProcess member, string key) => long.Parse(
        File.ReadLines($"/proc/{member.Process.Id}/status").Single(line => line.StartsWith(key, StringComparison.Ordinal)).Split(':')[1][..^2],
        CultureInfo.InvariantCulture);

    private static void AssertOk(RawReply reply) => Assert.Equal(ErrorCode.Ok, reply.Header.Error);

    private static async Task WriteAndReadAsync(RawClient client, string path, byte[] value)
    {
        AssertOk(await client.CallAsync(OpCode.SetData, new SetDataRequest(path, value, -1)));
        AssertOk(await client.CallAsync(OpCode.GetData, new GetDataRequest(path, Watch: false)));
    }

    private static async Task WatchAsync(RawClient client, string[] paths)
    {
        using FrameBuffer requests = new();
        Array.ForEach(paths, path => RawClient.WriteFrame(requests, 1, OpCode.Exists, new ExistsRequest(path, Watch: true)));
        await client.SendBytesAsync(requests.WrittenMemory);
        foreach (string _ in paths)
            Assert.True((await client.ReadReplyAsync())?.Header.Error == ErrorCode.NoNode, "A watch was rejected.");
    }

    private Task<RawClient> ConnectAsync(MemberProcess member) => _fleet.ConnectAsync(member, IPAddress.Loopback);

    private async Task<CappedServers> StartAsync(int count, int heapMiB, bool usesTls = false) =>
        _servers = await CappedServers.StartAsync(count, heapMiB, settings: _fleet.Configure(usesTls), kind: kind);
}
