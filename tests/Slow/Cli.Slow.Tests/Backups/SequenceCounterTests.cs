using Coordination.Client;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Backups;

/// <summary>After a queue is restored or imported, new items must sort after the existing ones.</summary>
public sealed class SequenceCounterTests : IAsyncLifetime
{
    private readonly TestTool _tool = new();
    private ServerProcess? _server;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _tool.DisposeAsync();
        if (_server is not null)
            await _server.DisposeAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task New_items_in_a_restored_queue_get_higher_sequence_numbers_than_the_existing_items(bool isApache)
    {
        await StartAsync(isApache);
        await using CoordinationClient client = CoordinationClient.Create(
            _server!.ConnectionString, static options => options.SessionTimeout = options.OperationTimeout = Hang.Limit);
        await _tool.SucceedAsync("create", "-p", "/shop/queue/at-1700000000");
        await client.DeleteAsync("/shop/queue/at-1700000000", cancellationToken: Cancellation);
        for (int i = 1; i <= 10; i++)
            await AddAsync("/shop/queue");
        for (int i = 1; i <= 3; i++)
            await client.DeleteAsync($"/shop/queue/item-{i:D10}", cancellationToken: Cancellation);

        // This name looks sequential but was chosen by the client: the parent's sequence counter is far lower.
        long point = (await client.CreateAsync("/shop/queue/order-0099999999", cancellationToken: Cancellation)).Stat.Czxid;
        await _tool.SucceedAsync("rm", "-ry", "/shop/queue");
        string[] restore = ["restore", _server.DataDirectory, "--to", $"{point}", "--server", $"{_server.ConnectionString}/shop", "--subtree"];

        await _tool.SucceedAsync([.. restore, "/queue"]);
        await _tool.SucceedAsync([.. restore, "/queue"]);
        Assert.Equal(8, (await client.GetChildrenAsync("/shop/queue", Cancellation)).Names.Count);
        Assert.Equal("/shop/queue/item-0000000011", await AddAsync("/shop/queue"));

        // Restore a single item into a queue that the application has recreated.
        await _tool.SucceedAsync("rm", "-ry", "/shop/queue");
        await _tool.SucceedAsync("create", "/shop/queue");
        await _tool.SucceedAsync([.. restore, "/queue/item-0000000005"]);
        Assert.Equal("/shop/queue/item-0000000006", await AddAsync("/shop/queue"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_imported_queue_keeps_its_ACL_and_gives_new_items_higher_sequence_numbers_than_the_existing_items(bool isApache)
    {
        await StartAsync(isApache);
        _tool.WithInput("""
            { "znodes": [
              { "path": "/queue", "acl": ["world:anyone:cr"] }, { "path": "/queue/item-0000012345" },
              { "path": "/queue/at-1700000000" }, { "path": "/queue/at-1760123456789" }, { "path": "/other/n10000000007" } ] }
            """);

        await _tool.SucceedAsync("import", "-");

        Assert.Equal(3, (await _tool.SucceedAsync("ls", "/queue")).Lines.Length);
        Assert.Equal("/queue/item-0000012346", await AddAsync("/queue"));
        Assert.Equal("/other/item-0000000008", await AddAsync("/other"));
        Assert.Equal(["world:anyone:cr"], (await _tool.SucceedAsync("acl", "/queue")).Lines);
    }

    [Fact]
    public async Task Import_raises_sequence_counters_but_only_warns_if_a_sequence_number_is_too_large()
    {
        const string Export = """{ "znodes": [ { "path": "/users/0612345678" }, { "path": "/queue/item-0000000020" } ] }""";
        await StartAsync(isApache: false);

        (await _tool.WithInput(Export).RunAsync("import", "-", "--no-counters")).Expect(ExitCodes.Success, "can collide");
        Assert.Equal("/queue/item-0000000001", await AddAsync("/queue"));

        (await _tool.WithInput(Export).RunAsync("import", "-")).Expect(ExitCodes.Success, "until those are deleted, under: /users");
        Assert.Equal("/queue/item-0000000021", await AddAsync("/queue"));
        Assert.Equal("/users/item-0000000001", await AddAsync("/users"));
    }

    private async Task StartAsync(bool isApache)
    {
        _server = isApache ? await ApacheServer.StartAsync(cancellationToken: Cancellation) : await CoordinationProcess.StartAsync(cancellationToken: Cancellation);
        _tool.Variables["COORDINATION_SERVER"] = _server.ConnectionString;
    }

    private async Task<string> AddAsync(string queue) => (await _tool.SucceedAsync("create", $"{queue}/item-", "--sequential")).Lines[0];
}
