using System.Text;
using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Recipes;

public sealed class BreakLockTests : IAsyncLifetime
{
    private const string Lock = "/locks/shows/7";
    private const string Trace = "0af7651916cd43dd8448eb211c80319c";
    private const string Record = $"web-1/412 application=Shop 00-{Trace}-b7ad6b7169203331-01 _c_request=POST%20%2Fshows%2F%7Bid%7D%1B";

    private TestTool _tool = null!;

    public async ValueTask InitializeAsync() => _tool = await TestTool.StartAsync();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Fact]
    public async Task The_locks_command_shows_the_application_the_work_the_trace_and_a_pending_request()
    {
        Znode znode = await QueueAsync(Record);
        await _tool.Client.CreateLock(Lock).RequestReleaseAsync();

        string[] lines = (await _tool.SucceedAsync("locks")).Lines;
        JsonElement holder = (await _tool.SucceedAsync("locks", "--json")).Json[0].GetProperty("holders")[0];
        _tool.IsTerminal = true;
        string narrow = (await _tool.SucceedAsync("locks")).Output;

        Assert.StartsWith($"{Lock}  mutex  holder  web-1/412", lines[1], StringComparison.Ordinal);
        Assert.Contains($@"Shop         POST /shows/{{id}}\x1b  {Trace}  requested", lines[1], StringComparison.Ordinal);
        Assert.EndsWith($" {TokenOf(znode)}", lines[1], StringComparison.Ordinal);
        Assert.Equal(
            ["web-1/412", "Shop", "POST /shows/{id}\u001b", Trace, "True"],
            ((string[])["identity", "application", "work", "traceId", "releaseRequested"]).Select(name => holder.GetProperty(name).ToString()));
        Assert.All(
            [$"{Lock}\n", @"holder (mutex): web-1/412 Shop, POST /shows/{id}\x1b, asked to release", $"trace {Trace}\n", $"token {TokenOf(znode)}, queued"],
            text => Assert.Contains(text, narrow, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(ContenderNaming.Curator)]
    [InlineData(ContenderNaming.Kazoo)]
    [InlineData(ContenderNaming.Medallion)]
    public async Task A_broken_lock_passes_to_the_waiter_and_the_same_command_then_fails(ContenderNaming naming)
    {
        IDistributedLock mutex = _tool.Client.CreateLock(Lock, new() { Naming = naming });
        await using IDistributedLockHandle stuck = await mutex.AcquireAsync();
        Task<IDistributedLockHandle> waiting = mutex.AcquireAsync().AsTask();
        string[] command = ["break-lock", Lock, "--token", FormattableString.Invariant($"{stuck.FencingToken}"), "--yes"];

        (await _tool.RunAsync(command)).Expect(ExitCodes.Success, "unless its writes are fenced");

        await using IDistributedLockHandle next = await waiting.WaitAsync(Hang.Limit);
        await Assert.ThrowsAsync<TaskCanceledException>(() => Task.Delay(Hang.Limit, stuck.HandleLostToken));
        (await _tool.RunAsync(command)).Expect(ExitCodes.Conflict, "Nothing was changed");
        Assert.True(await next.ConfirmAsync());
    }

    [Fact]
    public async Task The_holder_is_shown_and_stays_unless_the_user_agrees()
    {
        Znode holder = await QueueAsync(Record);
        Znode waiter = await QueueAsync("waiter");

        (await _tool.RunAsync("break-lock", Lock, "--yes")).Expect(ExitCodes.Usage, "--yes needs --token");
        (await _tool.RunAsync("break-lock", Lock, "--yes", "--token", TokenOf(waiter))).Expect(ExitCodes.Conflict);
        (await _tool.RunAsync("break-lock", "/locks/shows")).Expect(ExitCodes.NotFound, "'coordination locks'");
        (await _tool.RunAsync("break-lock", "shows/7")).Expect(ExitCodes.NotFound, $"try {Lock}");
        (await _tool.RunAsync("break-lock", Lock, "--token", "--yes")).Expect(ExitCodes.Usage, "needs the decimal number");
        (await _tool.RunAsync("break-lock", Lock)).Expect(ExitCodes.Declined, @"web-1/412 Shop, POST /shows/{id}\x1b")
            .Expect(ExitCodes.Declined, $"'--token {TokenOf(holder)} --yes'");
        _tool.IsTerminal = true;
        (await _tool.WithInput("n\n").RunAsync("break-lock", Lock)).Expect(ExitCodes.Declined, "other libraries are not told");
        Assert.NotNull(await _tool.Client.ExistsAsync(holder.Path));

        await _tool.WithInput("y\n").SucceedAsync("break-lock", Lock);

        Assert.Equal([waiter.Path.Name], (await _tool.Client.GetChildrenAsync(Lock)).Names);
    }

    [Theory]
    [InlineData("", "__READ__")]
    [InlineData("/leases", "lease-")]
    public async Task The_user_chooses_one_of_several_holders(string parent, string name)
    {
        Znode first = await QueueAsync("first", parent, name);
        Znode second = await QueueAsync("second", parent, name);

        (await _tool.RunAsync("break-lock", Lock)).Expect(ExitCodes.Usage, "has 2 holders. Choose one with --token");
        await _tool.SucceedAsync("break-lock", Lock, "--token", TokenOf(second), "--yes");

        Assert.Equal([first.Path.Name], (await _tool.Client.GetChildrenAsync(Lock + parent)).Names);
    }

    [Theory]
    [InlineData("_c_0b0f2f5e-6f0e-4c0e-9d55-3a1d6f7b8c90-lock-", ExitCodes.Success, "")]
    [InlineData("lock-", ExitCodes.AccessDenied, "permission to write")]
    [InlineData("0b0f2f5e6f0e4c0e9d553a1d6f7b8c90__lock__", ExitCodes.AccessDenied, "permission to write")]
    public async Task Without_permission_to_write_only_a_holder_whose_name_cannot_return_is_removed(string name, int exitCode, string message)
    {
        await _tool.Client.CreateAsync(Lock, default, new() { CreateParents = true });
        Znode holder = await _tool.Client.CreateAsync(
            $"{Lock}/{name}", default, new() { Kind = CreateKind.EphemeralSequential, Acl = [new(Permissions.Read, "world", "anyone")] });

        (await _tool.RunAsync("break-lock", Lock, "--token", TokenOf(holder), "--yes")).Expect(exitCode, message);

        Assert.Equal(exitCode == ExitCodes.Success, await _tool.Client.ExistsAsync(holder.Path) is null);
    }

    private static string TokenOf(Znode znode) => FormattableString.Invariant($"{znode.Stat.Czxid}");

    private ValueTask<Znode> QueueAsync(string data, string parent = "", string name = "lock-") => _tool.Client.CreateAsync(
        $"{Lock}{parent}/_c_{Guid.NewGuid()}-{name}", Encoding.UTF8.GetBytes(data), new() { Kind = CreateKind.EphemeralSequential, CreateParents = true });
}
