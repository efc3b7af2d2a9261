using Coordination.Client;
using Coordination.Recipes;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using NSubstitute;

namespace Samples.UnitTests;

/// <summary>Shows two ways to test code that uses a lock: with fakes, and with an embedded server.</summary>
/// <remarks>One test depends on a real session timeout, so the class runs alone.</remarks>
[Collection(nameof(InvoiceRunTests))]
[CollectionDefinition(nameof(InvoiceRunTests), DisableParallelization = true)]
public sealed class InvoiceRunTests
{
    [Fact]
    public async Task No_invoice_is_sent_while_another_machine_holds_the_lock()
    {
        var locks = Substitute.For<IDistributedLockProvider>();
        locks.CreateLock("invoices").TryAcquireAsync().Returns((IDistributedLockHandle?)null);

        Assert.Null(await new InvoiceRun(locks).RunAsync(static _ => throw new InvalidOperationException("No invoice should be sent.")));
    }

    [Fact]
    public async Task Losing_the_lock_stops_the_invoice_run()
    {
        using var lost = new CancellationTokenSource();
        var handle = Substitute.For<IDistributedLockHandle>();
        handle.CreateLinkedTokenSource().Returns(lost);
        var locks = Substitute.For<IDistributedLockProvider>();
        locks.CreateLock("invoices").TryAcquireAsync().Returns(handle);

        int? sent = await new InvoiceRun(locks).RunAsync(async _ =>
        {
            await lost.CancelAsync();
            return true;
        });

        Assert.Equal(1, sent);
        await handle.Received(1).DisposeAsync();
    }

    [Fact]
    public async Task Session_expiry_stops_the_invoice_run_and_another_machine_takes_over()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using ServiceProvider first = Machine(server.ConnectionString);
        await using ServiceProvider second = Machine(server.ConnectionString);
        var client = first.GetRequiredService<ICoordinationClient>();

        int? sent = await new InvoiceRun(first.GetRequiredService<IDistributedLockProvider>()).RunAsync(async lost =>
        {
            await server.ExpireSessionAsync(client.Session.Id, CancellationToken.None);
            await Task.Delay(Timeout.InfiniteTimeSpan, lost).ContinueWith(static _ => { }, TaskScheduler.Default);
            return true;
        });

        Assert.Equal(1, sent);
        var next = new InvoiceRun(second.GetRequiredService<IDistributedLockProvider>());
        Assert.Equal(0, await next.RunAsync(static _ => Task.FromResult(false)));
    }

    [Fact]
    public async Task Network_failure_stops_the_invoice_run_and_another_machine_acquires_the_lock()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using EmbeddedLink link = server.OpenLink();

        // A short session timeout keeps this test fast.
        await using ServiceProvider first = Machine(link.ConnectionString, sessionTimeout: TimeSpan.FromSeconds(2));
        await using ServiceProvider second = Machine(server.ConnectionString);

        int? sent = await new InvoiceRun(first.GetRequiredService<IDistributedLockProvider>()).RunAsync(async lost =>
        {
            // Block all traffic. The client then decides by its own clock that it may have lost the lock.
            link.Block();
            await Task.Delay(Timeout.InfiniteTimeSpan, lost).ContinueWith(static _ => { }, TaskScheduler.Default);
            return true;
        });

        Assert.Equal(1, sent);
        link.Restore();
        IDistributedLock invoices = second.GetRequiredService<IDistributedLockProvider>().CreateLock("invoices");
        await using IDistributedLockHandle next = await invoices.AcquireAsync(Hang.Limit);
    }

    [Fact]
    public async Task Invoice_run_succeeds_when_a_server_reply_is_lost()
    {
        await using EmbeddedServer server = await EmbeddedServer.StartAsync();
        await using EmbeddedLink link = server.OpenLink();
        await using ServiceProvider machine = Machine(link.ConnectionString);

        // The server applies the first write of the run, but the client never receives the reply.
        Task lost = link.LoseNextReplyAsync();
        var run = new InvoiceRun(machine.GetRequiredService<IDistributedLockProvider>());
        Assert.Equal(0, await run.RunAsync(static _ => Task.FromResult(false)));
        await lost;
    }

    private static ServiceProvider Machine(string connectionString, TimeSpan? sessionTimeout = null)
    {
        var services = new ServiceCollection();
        services.AddCoordination(o =>
        {
            o.ConnectionString = connectionString;
            o.SessionTimeout = sessionTimeout ?? o.SessionTimeout;
        }).AddLocks("/locks");
        return services.BuildServiceProvider();
    }
}
