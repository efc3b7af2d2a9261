using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Cli.Tests.Recipes;

/// <summary>The test holds the lock that the tool would take, so a timeout shows that the tool has tried it.</summary>
public sealed class LockScopeTests : IAsyncLifetime
{
    private const string Outside = "--path /locks/migrations";
    private const string CutWarning = "warning: The search for this lock under other chroots skipped";

    /// <summary>A command that succeeds on every platform, also for a user without a home folder.</summary>
    private static readonly string[] Command = ["dotnet", "--list-runtimes"];

    private TestTool _tool = null!;

    public async ValueTask InitializeAsync()
    {
        _tool = await TestTool.StartAsync();
        _tool.Variables["PATH"] = Environment.GetEnvironmentVariable("PATH")!;
        await _tool.Client.CreateLock("/locks/migrations").AcquireAsync();
    }

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Theory]
    [InlineData("""{"root":"/apps/orders"}""")]
    [InlineData("damaged")]
    public async Task A_lock_name_needs_an_application_where_one_is_registered(string record)
    {
        await _tool.Client.CreateOrSetAsync("/apps/:registry/orders", record);

        (await LockAsync("migrations")).Expect(ExitCodes.Usage, "--app with one of: orders.").Expect(ExitCodes.Usage, Outside);
        await ExpectQuietAttemptAsync(Outside);
    }

    [Fact]
    public async Task The_advice_for_a_registered_application_is_its_name_and_not_its_chroot()
    {
        await _tool.Client.CreateOrSetAsync("/apps/:registry/orders", """{"root":"/apps/orders"}""");
        await _tool.Client.CreateLock("/apps/orders/locks/migrations").AcquireAsync();

        Assert.DoesNotContain("--server", (await LockAsync("migrations")).Expect(ExitCodes.Usage, "--app").Error, StringComparison.Ordinal);
        await ExpectQuietAttemptAsync("migrations --app orders");
        await ExpectQuietAttemptAsync("--path /apps/orders/locks/migrations");
        (await LockAsync(Outside)).Expect(ExitCodes.Timeout, "warning: The application 'orders' has its own /locks/migrations");
    }

    [Theory]
    [InlineData("/shop")]
    [InlineData("/production/shop")]
    public async Task A_lock_name_needs_a_chroot_if_the_lock_exists_under_one(string chroot)
    {
        await Task.WhenAll(Enumerable.Range(0, 200).Select(number => _tool.Client.CreateOrSetAsync($"/accounts/{number}", "").AsTask()));
        await _tool.Client.CreateLock($"{chroot}/locks/migrations").AcquireAsync();

        (await LockAsync("migrations")).Expect(ExitCodes.Usage, $"--server HOST:PORT{chroot}'").Expect(ExitCodes.Usage, Outside);
        await ExpectQuietAttemptAsync($"migrations --server {_tool.Server.ConnectionString}{chroot}");
        (await LockAsync(Outside)).Expect(ExitCodes.Timeout, $"warning: {chroot}/locks/migrations exists");
    }

    [Theory]
    [InlineData("/shop/locks/report")]
    [InlineData("/locks/locks/migrations")]
    [InlineData("/locks/shop/locks/migrations")]
    public async Task Other_locks_do_not_make_a_lock_name_ambiguous(string other)
    {
        await _tool.Client.CreateLock(other).AcquireAsync();

        await ExpectQuietAttemptAsync("migrations");
    }

    [Theory]
    [InlineData("/locks/migrations")]
    [InlineData("/apps/orders/locks/migrations")]
    public async Task A_listed_path_is_refused_as_a_name_and_the_first_advice_selects_that_lock(string path) =>
        (await LockAsync(path)).Expect(ExitCodes.Usage, $"use the name 'migrations' with the lock's --app or chroot, or '--path {path}' with neither.");

    [Fact]
    public async Task A_path_that_repeats_the_chroot_is_refused_unless_its_parent_exists_there()
    {
        await _tool.Client.CreateOrSetAsync("/apps/:registry/orders", """{"root":"/apps/orders"}""");
        await _tool.Client.CreateLock("/apps/orders/locks/migrations").AcquireAsync();

        (await LockAsync("--path /apps/orders/locks/migrations --app orders")).Expect(ExitCodes.Usage, $"'{Outside}'");
        await ExpectQuietAttemptAsync($"{Outside} --app orders");

        await _tool.Client.CreateLock("/apps/orders/apps/orders/job").AcquireAsync();
        await ExpectQuietAttemptAsync("--path /apps/orders/job --app orders");
    }

    [Fact]
    public async Task A_missing_chroot_is_refused_where_applications_are_registered()
    {
        string arguments = $"migrations --server {_tool.Server.ConnectionString}/orders";
        await _tool.Client.CreateOrSetAsync("/apps/:registry/orders", """{"root":"/apps/orders"}""");

        (await LockAsync(arguments)).Expect(ExitCodes.Usage, "--app with one of: orders.");

        Assert.Null(await _tool.Client.ExistsAsync("/orders"));
        await _tool.Client.CreateLock("/orders/locks/migrations").AcquireAsync();
        await ExpectQuietAttemptAsync(arguments);
    }

    [Theory]
    [InlineData("/shop", "/shpo", "report")]
    [InlineData("/shop", "/shop/eu", "--path /locks/report")]
    [InlineData("/production/shop", "/shop", "report")]
    [InlineData("/eu/production/shop", "/ue/production/shop", "report")]
    [InlineData("", "/shop", "report")]
    [InlineData("/prod/eu/shop", "/prod/eushop", "report")]
    [InlineData("/prod/eu/shop", "/prod/shop", "report")]
    [InlineData("/a/b/c/d/e/shop", "/shop", "report")]
    public async Task A_missing_chroot_is_refused_if_another_has_the_lock(string right, string mistyped, string target)
    {
        string arguments = $"{target} --server {_tool.Server.ConnectionString}{mistyped}";
        await _tool.Client.CreateLock($"{right}/locks/report").AcquireAsync();

        (await LockAsync(arguments)).Expect(ExitCodes.Usage, $" {right}/locks/report exists").Expect(ExitCodes.Usage, $"create -p {mistyped}'");

        Assert.Null(await _tool.Client.ExistsAsync(mistyped));
        await _tool.Client.CreateLock($"{mistyped}/locks/report").AcquireAsync();
        await ExpectQuietAttemptAsync(arguments);
    }

    [Fact]
    public async Task A_missing_chroot_is_refused_if_one_of_many_siblings_has_the_lock()
    {
        await CreateChildrenAsync("/tenants", 1100);
        await _tool.Client.CreateLock("/tenants/t5/locks/report").AcquireAsync();

        (await LockAsync($"report --server {_tool.Server.ConnectionString}/tenants/t5x")).Expect(ExitCodes.Usage, " /tenants/t5/locks/report exists");
        await ExpectCompleteSearchAsync($"other --server {_tool.Server.ConnectionString}/tenants/new");
    }

    [Fact]
    public async Task A_search_that_reaches_its_limit_warns_and_has_seen_the_siblings_of_the_chroot()
    {
        await CreateChildrenAsync("/data", 24_000);
        await CreateChildrenAsync("/tenants", 27_000);
        await _tool.Client.CreateLock("/tenants/t5/locks/report").AcquireAsync();

        (await LockAsync($"report --server {_tool.Server.ConnectionString}/tenants/t5x")).Expect(ExitCodes.Usage, " /tenants/t5/locks/report exists");
        (await LockAsync($"other --server {_tool.Server.ConnectionString}/new")).Expect(ExitCodes.Success, CutWarning);
    }

    [Fact]
    public async Task Only_a_znode_that_has_had_contenders_counts_as_the_lock_at_a_path()
    {
        await _tool.Client.CreateOrSetAsync("/data/a/report", "");
        await _tool.Client.CreateOrSetAsync("/data/b/report/title", "");
        await _tool.Client.CreateOrSetAsync("/eu/production/shop/job", "");
        await (await _tool.Client.CreateLock("/eu/production/shop/job").AcquireAsync()).DisposeAsync();
        await _tool.Client.CreateLock("/eu/production/shop/held").AcquireAsync();

        foreach (string path in (string[])["/job", "/held"])
            (await LockAsync($"--path {path} --server {_tool.Server.ConnectionString}/new")).Expect(ExitCodes.Usage, $"/shop{path} exists");
        await ExpectCompleteSearchAsync($"--path /report --server {_tool.Server.ConnectionString}/new");
    }

    [Fact]
    public async Task Concurrent_commands_can_share_a_new_chroot()
    {
        for (int round = 0; round < 20; round++)
        {
            string[] arguments = ["lock", $"race{round}", "--server", $"{_tool.Server.ConnectionString}/fresh{round}", "--", .. Command];
            await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => _tool.SucceedAsync(arguments)));
        }
    }

    private async Task CreateChildrenAsync(string parent, int count)
    {
        await _tool.Client.CreateAsync(parent);
        foreach (int[] numbers in Enumerable.Range(0, count).Chunk(1000))
            await numbers.Aggregate(_tool.Client.BeginTransaction(), (all, number) => all.Create($"{parent}/t{number}")).CommitAsync();
    }

    private async Task ExpectCompleteSearchAsync(string arguments) =>
        Assert.DoesNotContain(CutWarning, (await LockAsync(arguments)).Expect(ExitCodes.Success).Error, StringComparison.Ordinal);

    private async Task ExpectQuietAttemptAsync(string arguments) =>
        Assert.DoesNotContain("warning", (await LockAsync(arguments)).Expect(ExitCodes.Timeout).Error, StringComparison.Ordinal);

    private Task<CommandResult> LockAsync(string arguments) =>
        _tool.RunAsync(["lock", .. arguments.Split(' '), "--timeout", "0", "--", .. Command]);
}
