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

    [Fact]
    public async Task An_outage_delays_the_exit_by_two_seconds()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using var link = FaultProxy.Start(server.ConnectionString);
        await using var worker = WorkerProcess.Start("exit", $"server={link.ConnectionString}", "naming=Curator");
        await worker.Process.WaitForTextAsync("> held", Hang.Limit);
        link.BlackHole();
        long began = Stopwatch.GetTimestamp();

        worker.Process.CloseInput();
        await worker.Process.WaitForExitAsync().WaitAsync(Hang.Limit);

        Assert.InRange(Stopwatch.GetElapsedTime(began).TotalSeconds, 1.9, 3.9);
        Assert.Equal(0, worker.Process.ExitCode);
    }
}
