using System.Diagnostics;
using Coordination.Client;
using Coordination.Proof.Tests.Processes;
using Coordination.Recipes;
using Coordination.Server;
using Coordination.Testing;

namespace Coordination.Proof.Tests;

[Collection(nameof(Exclusive))]
public sealed class ProcessExitTests
{
    [Theory]
    [InlineData(ContenderNaming.Curator, false)]
    [InlineData(ContenderNaming.Medallion, false)]
    [InlineData(ContenderNaming.Medallion, true)]
    public async Task A_lock_that_is_disposed_just_before_the_exit_is_free(ContenderNaming naming, bool throws)
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using var client = CoordinationClient.Create(server.ConnectionString);
        await using var link = FaultProxy.Start(server.ConnectionString);
        await using var worker = WorkerProcess.Start("exit", $"server={link.ConnectionString}", $"naming={naming}", $"throws={throws}");
        await worker.Process.WaitForTextAsync("> held", Hang.Limit);
        link.DelayToServer = TimeSpan.FromMilliseconds(150);

        worker.Process.CloseInput();
        await worker.Process.WaitForExitAsync().WaitAsync(Hang.Limit);

        await using IDistributedLockHandle? handle = await client.CreateLock("/exit").TryAcquireAsync();
        Assert.NotNull(handle);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_that_is_disposed_just_before_the_exit_has_closed_its_session(bool throws)
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using var client = CoordinationClient.Create(server.ConnectionString);
        await using var link = FaultProxy.Start(server.ConnectionString);
        await using var worker = WorkerProcess.Start("close", $"server={link.ConnectionString}", $"throws={throws}");
        await worker.Process.WaitForTextAsync("> created", Hang.Limit);
        Assert.NotNull(await client.ExistsAsync("/exit"));
        link.DelayToServer = TimeSpan.FromMilliseconds(500);

        worker.Process.CloseInput();
        await worker.Process.WaitForExitAsync().WaitAsync(Hang.Limit);

        Assert.Null(await client.ExistsAsync("/exit"));
    }

    [Fact]
    public async Task A_disconnected_client_does_not_delay_the_exit()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using var link = FaultProxy.Start(server.ConnectionString);
        await using var worker = WorkerProcess.Start("close", $"server={link.ConnectionString}");
        await worker.Process.WaitForTextAsync("> created", Hang.Limit);
        link.RefusesConnections = true;
        link.CutAll();
        await worker.Process.WaitForTextAsync($"> {SessionState.Suspended}", Hang.Limit);
        long began = Stopwatch.GetTimestamp();

        worker.Process.CloseInput();
        await worker.Process.WaitForExitAsync().WaitAsync(Hang.Limit);

        Assert.InRange(Stopwatch.GetElapsedTime(began).TotalSeconds, 0, 1.9);
        Assert.Equal(0, worker.Process.ExitCode);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_outage_delays_the_exit_by_two_seconds(bool alsoClosesClient)
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using var link = FaultProxy.Start(server.ConnectionString);
        await using var worker = WorkerProcess.Start("exit", $"server={link.ConnectionString}", "naming=Curator", $"closesSecond={alsoClosesClient}");
        await worker.Process.WaitForTextAsync("> held", Hang.Limit);
        link.BlackHole();
        long began = Stopwatch.GetTimestamp();

        worker.Process.CloseInput();
        await worker.Process.WaitForExitAsync().WaitAsync(Hang.Limit);

        Assert.InRange(Stopwatch.GetElapsedTime(began).TotalSeconds, 1.9, 3.9);
        Assert.Equal(0, worker.Process.ExitCode);
    }
}
