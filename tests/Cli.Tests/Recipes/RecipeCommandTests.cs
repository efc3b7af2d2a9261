using System.Globalization;
using System.Text.Json;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Recipes;

public sealed class RecipeCommandTests : IAsyncLifetime
{
    private static readonly string Program = Environment.ProcessPath!;

    private TestTool _tool = null!;

    public async ValueTask InitializeAsync() => _tool = await TestTool.StartAsync();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Fact]
    public async Task The_locks_command_lists_the_holder_and_a_waiter_until_the_waiter_is_interrupted()
    {
        const string Name = "jobs/100% 😀";
        await using IDistributedLockHandle held =
            await _tool.Client.CreateLockProvider(new() { Identity = "\u001b[31m[red]" }).CreateLock(Name).AcquireAsync();
        RunningCommand waiter = _tool.Start("lock", Name, "--identity", "second", "--", Program);
        await UntilAsync(async () => (await _tool.SucceedAsync("locks")).Lines.Length == 3);

        JsonElement found = (await _tool.SucceedAsync("locks", "--json")).Json.EnumerateArray().Single();
        Assert.Equal(
            held.FencingToken.ToString(CultureInfo.InvariantCulture), found.GetProperty("holders")[0].GetProperty("fencingToken").GetString());
        Assert.Equal("second", found.GetProperty("waiters")[0].GetProperty("identity").GetString());
        Assert.Contains(@"holder  \x1b[31m[red]", (await _tool.SucceedAsync("locks", "/locks")).Lines[1], StringComparison.Ordinal);

        (await waiter.InterruptAsync()).Expect(143);
        await UntilAsync(async () => (await _tool.SucceedAsync("locks")).Lines.Length == 2);
    }

    [Fact]
    public async Task The_lock_command_times_out_and_names_the_holder()
    {
        await using IDistributedLockHandle held =
            await _tool.Client.CreateLock("/py/job", new() { Identity = "first", Naming = ContenderNaming.Kazoo }).AcquireAsync();

        CommandResult result = await _tool.RunAsync("lock", "/py/job", "--path", "--naming", "kazoo", "--timeout", "0", "--", Program);

        Assert.Empty(result.Expect(ExitCodes.Timeout, "held by 'first'").Bytes);
    }

    [Fact]
    public async Task The_lock_command_refuses_a_leading_slash_and_names_the_path_that_it_used_to_mean()
    {
        await using IDistributedLockHandle held = await _tool.Client.CreateLock("/locks/%/report").AcquireAsync();

        (await _tool.RunAsync("lock", "/report", "--timeout", "0", "--", Program)).Expect(ExitCodes.Usage, "the path /locks/%/report");
        (await _tool.RunAsync("lock", "/locks/%/report", "--path", "--timeout", "0", "--", Program)).Expect(ExitCodes.Timeout);
        (await _tool.RunAsync("lock", "a" + new string('/', 2000), "--", Program)).Expect(ExitCodes.Usage, "2001 levels");
    }

    [Fact]
    public async Task The_lock_command_includes_the_chroot_in_the_path_that_it_prints()
    {
        await using IDistributedLockHandle held = await _tool.Client.CreateLock("/shop/locks/orders/100%25").AcquireAsync();

        CommandResult result = await _tool.RunAsync(
            "lock", "orders/100%", "--server", $"{_tool.Server.ConnectionString}/shop/", "--timeout", "0", "--", Program);

        result.Expect(ExitCodes.Timeout, "The lock 'orders/100%' at /shop/locks/orders/100%25 was not free");
        Assert.DoesNotContain("warning", result.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(127, "'no-such-program' was not found", "job", "--", "no-such-program")]
    [InlineData(127, "sh -c", "job", "--", "echo hello")]
    [InlineData(126, "is a folder", "job", "--", "../")]
    [InlineData(ExitCodes.Usage, "not UTF-8", "job", "--", "touch", "caf\ufffd")]
    [InlineData(ExitCodes.Usage, "not UTF-8", "job", "--", "./caf\ufffd")]
    [InlineData(ExitCodes.Usage, "not UTF-8", "caf\ufffd", "--", "no-such-program")]
    [InlineData(ExitCodes.Usage, "then '--'", "job")]
    [InlineData(ExitCodes.Usage, "then '--'", "job", "echo", "hello")]
    [InlineData(ExitCodes.Usage, "then '--'", "--", "echo", "hello")]
    [InlineData(ExitCodes.Usage, "then '--'", "", "--", "echo")]
    public async Task The_lock_command_validates_its_arguments_before_locking(int exitCode, string message, params string[] arguments)
    {
        (await _tool.RunAsync(["lock", .. arguments])).Expect(exitCode, message);

        Assert.Null(await _tool.Client.ExistsAsync("/locks"));
    }

    [Fact]
    public async Task A_file_name_that_is_not_UTF8_is_refused()
    {
        await File.WriteAllTextAsync(_tool.Directory.Combine("café"), "value");

        (await _tool.RunAsync("create", "/a", "--file", "caf\ufffd")).Expect(ExitCodes.Usage, "not UTF-8");
        (await _tool.RunAsync("create", "/a", "--file", "café")).Expect(ExitCodes.Success);
    }

    [Fact]
    public async Task Leaders_and_services_are_listed_and_unreadable_znodes_are_reported()
    {
        Assert.Empty((await _tool.RunAsync("leaders")).Expect(ExitCodes.Success, "No elections").Bytes);
        await _tool.Client.CreateAsync("/closed", options: new() { Acl = [new(Permissions.Create, "world", "anyone")] });
        await using ILeaderLatch latch = _tool.Client.CreateLeaderLatch("/leaders/billing", new() { ParticipantId = "node-1" });
        await latch.WaitForLeadershipAsync();
        await using IServiceRegistration registration = _tool.Client.RegisterService(new() { Name = "orders", Id = "i1", Address = "h", Port = 81 });
        await UntilAsync(async () => await _tool.Client.ExistsAsync("/services/orders/i1") is not null);

        CommandResult leaders = (await _tool.RunAsync("leaders")).Expect(ExitCodes.Success, "may not read: /closed");
        Assert.StartsWith("/leaders/billing  leader  node-1", leaders.Lines[1], StringComparison.Ordinal);
        Assert.Equal("node-1", (await _tool.SucceedAsync("leaders", "--json")).Json[0].GetProperty("leader").GetProperty("identity").GetString());
        Assert.Contains("http://h:81  up", (await _tool.SucceedAsync("services")).Lines[1], StringComparison.Ordinal);
        Assert.Equal(81, (await _tool.SucceedAsync("services", "--json")).Json[0].GetProperty("instances")[0].GetProperty("port").GetInt32());
        (await _tool.RunAsync("locks", "/closed")).Expect(ExitCodes.AccessDenied);
    }

    [Fact]
    public async Task The_leaders_command_lists_a_lock_as_an_election_if_it_is_under_the_znode_named_leaders()
    {
        await using IDistributedLockHandle elected =
            await _tool.Client.CreateLock("/leaders/forecast", new() { Identity = "python", Naming = ContenderNaming.Kazoo }).AcquireAsync();
        await using IDistributedLockHandle other = await _tool.Client.CreateLock("/locks/job").AcquireAsync();

        string row = Assert.Single((await _tool.SucceedAsync("leaders")).Lines.Skip(1));

        Assert.StartsWith("/leaders/forecast  leader  python", row, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_selector_under_a_chroot_is_listed_as_an_election_and_still_as_a_mutex()
    {
        await using IDistributedLockHandle elected = await _tool.Client.CreateLock("/apps/shop/leaders/forecast").AcquireAsync();
        await using IDistributedLockHandle other = await _tool.Client.CreateLock("/apps/shop/locks/leaders/7").AcquireAsync();

        JsonElement election = Assert.Single((await _tool.SucceedAsync("leaders", "--json")).Json.EnumerateArray());

        Assert.Equal("/apps/shop/leaders/forecast", election.GetProperty("path").GetString());
        Assert.Equal(2, (await _tool.SucceedAsync("locks", "--json")).Json.GetArrayLength());
    }

    [Fact]
    public async Task The_locks_command_suggests_the_full_path_when_given_a_lock_name() =>
        (await _tool.RunAsync("locks", "job")).Expect(ExitCodes.Success, "try /locks/job");

    private static Task UntilAsync(Func<Task<bool>> condition) =>
        Eventually.HoldsAsync(condition, static () => "The znodes did not reach the expected state.");
}
