using Coordination.Client;
using Coordination.Recipes.Inspection;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Compatibility.Tests;

/// <summary>The inspector describes the znodes that real Curator and kazoo processes create.</summary>
public sealed class InspectionTests
{
    [Fact]
    public async Task The_inspector_recognizes_Curator_recipes()
    {
        Peers.Require(Peer.Curator);

        RecipeReport report = await ScanAsync(
            Peers.Java, ["-Xmx128m", "-XX:TieredStopAtLevel=1", .. JavaProgram.Arguments("CuratorQueues", Peers.CuratorClassPath)]);

        Assert.Equal(
            [
                "/curator/mutex Mutex Curator: java | java",
                "/curator/rw ReaderWriterLock Curator: java java | java java",
                "/curator/selector Mutex Curator: selected | ",
                "/curator/semaphore Semaphore Curator: java java | java java",
                "/curator/latch Election Curator: first | second",
            ],
            report.Locks.Concat(report.Elections).Select(Describe));
        ServiceDescription service = Assert.Single(report.Services);
        Assert.Equal(("orders", new Uri("http://10.9.8.7:8080")), (service.Name, Assert.Single(service.Instances).Instance.ToUri()));
    }

    [Fact]
    public async Task The_inspector_recognizes_kazoo_recipes()
    {
        Peers.Require(Peer.Kazoo);

        RecipeReport report = await ScanAsync(Peers.Python, [Path.Combine(AppContext.BaseDirectory, "Clients", "kazoo_queues.py")]);

        // kazoo passes a semaphore waiter's identifier to its inner lock as bytes, so the znode contains a Python bytes literal.
        Assert.Equal(
            [
                "/kazoo/election Mutex Kazoo: elected | ",
                "/kazoo/mutex Mutex Kazoo: a | b",
                "/kazoo/rw ReaderWriterLock Kazoo: writer | reader",
                "/kazoo/semaphore Semaphore Kazoo: a b | b'c'",
            ],
            report.Locks.Concat(report.Elections).Select(Describe));
    }

    private static string Describe(LockDescription queue) =>
        $"{queue.Path} {queue.Kind} {queue.Naming}: {string.Join(' ', queue.Holders.Select(static holder => holder.Identity))} | "
        + string.Join(' ', queue.Waiters.Select(static waiter => waiter.Identity));

    private static async Task<RecipeReport> ScanAsync(string program, string[] arguments)
    {
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using CoordinationClient client = CoordinationClient.Create(server.ConnectionString);
        await using RunningProcess peer = RunningProcess.Start(program, [.. arguments, server.ConnectionString]);
        await peer.WaitForLineAsync(static line => line == "> ready", TimeSpan.FromMinutes(3), cancellationToken);
        return await RecipeInspector.ScanAsync(client, "/", cancellationToken: cancellationToken);
    }
}
