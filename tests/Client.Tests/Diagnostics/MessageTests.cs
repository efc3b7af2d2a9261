using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.Logging.Testing;

namespace Coordination.Client.Tests;

public sealed class MessageTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_error_for_a_create_with_a_missing_parent_names_the_parent_and_suggests_CreateParents(bool surviveLostReply)
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task creating = client.CreateAsync("/a/b/c", default, new() { SurviveLostReply = surviveLostReply }, Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        await peer.ReplyAsync((await peer.ReadRequestAsync()).Header.Xid, ErrorCode.NoNode);

        ZnodeNotFoundException error = await Assert.ThrowsAsync<ZnodeNotFoundException>(() => creating.WaitAsync(Hang.Limit, Cancellation));

        Assert.Contains("its parent /a/b does not exist", error.Message, StringComparison.Ordinal);
        Assert.Contains("CreateOptions.CreateParents", error.Message, StringComparison.Ordinal);
        Assert.Matches(surviveLostReply ? "^/a/b/_c_.{36}-c$" : "^/a/b/c$", error.Path?.Value);
    }

    [Fact]
    public async Task The_error_for_a_parent_that_keeps_being_deleted_does_not_suggest_CreateParents_if_it_is_already_set()
    {
        const int Rounds = 16;
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task creating = client.CreateAsync("/a/b/c", default, new() { Kind = CreateKind.Ephemeral, CreateParents = true }, Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        for (int request = 0; request < (2 * Rounds) - 1; request++)
        {
            RequestHeader header = (await peer.ReadRequestAsync()).Header;
            await peer.ReplyAsync(header.Xid, header.Type == OpCode.CreateContainer ? ErrorCode.NodeExists : ErrorCode.NoNode);
        }

        ZnodeNotFoundException error = await Assert.ThrowsAsync<ZnodeNotFoundException>(() => creating.WaitAsync(Hang.Limit, Cancellation));

        Assert.Contains("its parent /a/b was deleted", error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("CreateParents", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Transaction_rejects_CreateParents_and_suggests_an_alternative()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);

        ArgumentException error =
            Assert.Throws<ArgumentException>(() => client.BeginTransaction().Create("/a/b/c", default, new() { CreateParents = true }));

        Assert.Contains("does not support CreateParents", error.Message, StringComparison.Ordinal);
        Assert.Contains("Create missing parents", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_client_logs_that_it_is_retrying_when_no_server_is_reachable()
    {
        var logger = new FakeLogger();
        var clock = new ObservedTimeProvider();
        await using var server = new ScriptedServer();
        await using var client = TestClient.From(
            new() { ConnectionString = server.ConnectionString, ConnectTimeout = TimeSpan.FromMilliseconds(50) },
            new() { Logger = logger },
            clock);

        Task connecting = client.ConnectAsync(Cancellation).AsTask();
        await (await server.AcceptAsync()).ReadFrameAsync();
        await clock.AdvanceToTimerAsync(TimeSpan.FromMilliseconds(50));
        await Assert.ThrowsAsync<ConnectionUnavailableException>(() => connecting);

        string line = await logger.WaitForAsync("Cannot connect");

        Assert.StartsWith($"Cannot connect to any server. Tried {server.ConnectionString}: ", line, StringComparison.Ordinal);
        Assert.EndsWith(". Retrying", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connect_timeout_message_states_the_duration_with_a_unit_and_names_the_option()
    {
        var clock = new ObservedTimeProvider();
        await using var server = new ScriptedServer();
        await using CoordinationClient client =
            TestClient.Create(server.ConnectionString, static options => options.ConnectTimeout = TimeSpan.FromMilliseconds(50), clock);

        Task connecting = client.ConnectAsync(Cancellation).AsTask();
        await clock.AdvanceToTimerAsync(TimeSpan.FromMilliseconds(50));
        ConnectionUnavailableException error = await Assert.ThrowsAsync<ConnectionUnavailableException>(() => connecting);

        Assert.Contains("within 50 ms (ConnectTimeout)", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, "0 s")]
    [InlineData(-1, "-1 ms")]
    [InlineData(-1500, "-1.5 s")]
    [InlineData(2 * 86_400_000, "2 days")]
    public void Error_for_an_invalid_timeout_states_the_duration_with_a_unit(int milliseconds, string expected)
    {
        TimeSpan value = TimeSpan.FromMilliseconds(milliseconds);
        var options = new CoordinationOptions { SessionTimeout = value, ConnectTimeout = value, OperationTimeout = value };

        string[] violations = [.. CoordinationOptionsRules.Violations(options)];

        Assert.Equal(3, violations.Length);
        Assert.All(violations, violation => Assert.EndsWith($"but is {expected}.", violation, StringComparison.Ordinal));
    }
}
