using Coordination.Client;
using Coordination.Recipes;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Cli.Tests.Recipes;

/// <summary>Runs the tool beside a hosted queue worker.</summary>
public sealed class QueueWorkerCommandTests
{
    private const string Path = "/queues/mails";

    [Fact]
    public async Task Parked_items_are_named_and_can_be_retried_together()
    {
        await using TestTool tool = await TestTool.StartAsync();
        for (int i = 0; i < 3; i++)
        {
            await tool.Client.CreateQueue(Path).PutAsync("1"u8.ToArray());
            byte[] record = new AttemptRecord { Failures = 1, HandlerFailures = 1, IsParked = i > 0 }.ToBytes();
            await tool.Client.CreateAsync(AttemptRecord.PathOf($"{Path}/queue-000000000{i}"), record, new() { CreateParents = true });
        }

        Assert.Contains("(2 parked). queue-0000000001 is parked after 1 failed attempt", (await tool.RunAsync("doctor")).Output, StringComparison.Ordinal);
        Assert.Contains($"{Path}/queue-0000000002: parked", (await tool.SucceedAsync("queues")).Output, StringComparison.Ordinal);
        (await tool.RunAsync("queues", "retry", $"{Path}/queue-0000000001", "--parked")).Expect(ExitCodes.Usage, "path of a queue");
        (await tool.RunAsync("queues", "retry", "/queues/mials", "--parked")).Expect(ExitCodes.NotFound);
        (await tool.RunAsync("queues", "retry", "/queues", "--parked")).Expect(ExitCodes.Conflict, "No item");

        Assert.Contains("2 parked items", (await tool.SucceedAsync("queues", "retry", Path, "--parked")).Output, StringComparison.Ordinal);

        Assert.DoesNotContain("parked", (await tool.SucceedAsync("queues")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_tool_names_the_handler_and_the_items_that_its_worker_leaves()
    {
        await using TestTool tool = await TestTool.StartAsync();
        await tool.Client.CreateQueue(Path, new() { Kind = QueueKind.Delay }).PutAsync("1"u8.ToArray(), new QueuePlace(DueAt: DateTimeOffset.UnixEpoch));
        await tool.Client.CreateQueue(Path).PutAsync("2"u8.ToArray());
        Assert.DoesNotContain("another kind", (await tool.RunAsync("doctor")).Output, StringComparison.Ordinal);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddCoordination(tool.Server.ConnectionString).UseTestClock().AddLocks()
            .AddQueueWorker<int, MailSender>("mails", static options => options.GracePeriod = TimeSpan.Zero);
        using IHost host = builder.Build();

        await host.StartAsync();

        await ShowsAsync("locks", "queue handler MailSender");
        await ShowsAsync("queues", $"{Path} is in work by MailSender.");
        await ShowsAsync("doctor", "A consumer of a Fifo queue leaves 1 item of another kind, such as queue-|00000000|0000000000.");
        Assert.DoesNotContain("0001-01-01", (await tool.RunAsync("doctor")).Output, StringComparison.Ordinal);
        await host.StopAsync();
        await ShowsAsync("doctor", "another kind", isShown: false);

        Task ShowsAsync(string command, string text, bool isShown = true) => Eventually.HoldsAsync(
            async () => (await tool.RunAsync(command)).Output.Contains(text, StringComparison.Ordinal) == isShown, () => $"{command} shows '{text}': {!isShown}");
    }

    private sealed class MailSender(IDistributedLockProvider locks) : IQueueHandler<int>
    {
        public async Task HandleAsync(QueueMessage<int> message, CancellationToken cancellationToken)
        {
            await using IDistributedLockHandle handle = await locks.CreateLock("smtp").AcquireAsync(cancellationToken: cancellationToken);
            await Task.Delay(Timeout.Infinite, cancellationToken);
        }
    }
}
