using System.Text.Json;
using Coordination.Recipes;
using Coordination.Testing;
using static Coordination.Cli.Tests.Applications.SecuredServer;

namespace Coordination.Cli.Tests.Applications;

public sealed class ConfigRoleTests : IAsyncLifetime
{
    private const string IssueSam = "cert issue sam --config --app orders";
    private const string Reports = "/:config-status/%2Fconfig";

    private static readonly string Wait = $"--wait {(int)Hang.Limit.TotalSeconds}s";

    private SecuredServer _server = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await StartAsync();
        await _server.SucceedAsync("app add orders");
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task An_editor_changes_the_root_of_a_running_instance_and_continues_its_history()
    {
        await _server.SucceedAsync("config set Shop:Limit 1 --app orders", "config set Shop:Limit 2 --app orders");
        await using var instance = new OrdersInstance(_server);
        await File.WriteAllTextAsync(_server.PathOf("shop.json"), """{"Shop": {"Limit": 4, "Name": "a"}}""");

        await _server.SucceedAsync(IssueSam);
        await WaitForReportAsync();

        Assert.Equal("2", (await _server.SucceedAsync($"config get Shop:Limit --app orders {AsSam}")).Output);
        CommandResult set = await _server.ExpectAsync($"config set Shop:Limit 3 {Wait} {AsSam}", ExitCodes.Success, "1 applied");
        Assert.DoesNotContain("warning", set.Expect(ExitCodes.Success, "revision 3").Error, StringComparison.Ordinal);
        await _server.ExpectAsync($"config set Shop:Limit 101 {Wait} {AsSam}", ExitCodes.CheckFailed, "The change was undone.");
        await _server.SucceedAsync($"config import shop.json {AsSam}", $"config rm Shop:Name {AsSam}", $"config rollback 1 {Wait} {AsSam}");
        Assert.Equal(1, instance.Limit);
        Assert.Contains("CN=sam", (await _server.SucceedAsync($"config history {AsOrders}")).Output, StringComparison.Ordinal);
        await _server.SucceedAsync($"config history {AsSam}", $"config get Shop:Limit --instances {AsSam}", $"config set Shop:Limit 5 {Wait} {AsOrders}");
    }

    [Fact]
    public async Task An_editor_reaches_nothing_else()
    {
        await _server.SucceedAsync("app add billing", "config set Key 1 --app billing", "config set Password a --root /secrets --app orders");
        await _server.SucceedAsync("create -p /queues/mails/queue-0000000000 --app orders", "create -p /locks/a/lock-0000000000 --app orders");
        await using var instance = new OrdersInstance(_server, static source => source.Optional = true);

        await _server.SucceedAsync(IssueSam, "app add orders", "config set Key 1 --root /later --app orders");

        string[] denied =
        [
            "config get --root /secrets", "config set Password b --root /secrets", "config history --root /secrets", "config status --root /secrets",
            "get /:config-history/%2Fsecrets/0000000001", "ls /:config-history", "ls /:config-status", "config get --root /later",
            "config set Key 1 --root /new", "config get --app billing", "ls /", "ls /queues/mails", "rm /queues/mails/queue-0000000000",
            "create /queues/mails/queue-0000000001", "ls /locks/a", "rm /locks/a/lock-0000000000", "create /locks/b", "rm /config",
            $"create {Reports}/forged", "acl set /config world:anyone:r",
        ];
        await _server.DenyAsync([.. denied.Select(static line => $"{line} {AsSam}")]);
        await _server.DenyAsync($"ls /apps/billing/config {Sam}", $"get /apps/:config-roots {Sam}", $"cert list {Sam}");
    }

    [Fact]
    public async Task An_editor_still_sees_the_status_after_all_instances_were_stopped()
    {
        await using (new OrdersInstance(_server))
            await _server.SucceedAsync(IssueSam);
        await Eventually.HoldsAsync(
            async () =>
            {
                _server.Clock!.Advance(TimeSpan.FromMinutes(1));
                return (await _server.RunAsync("ls /:config-status/%2Fsecrets --app orders")).ExitCode == ExitCodes.NotFound;
            },
            static () => "The server did not delete the empty containers.");

        await using var instance = new OrdersInstance(_server);

        await WaitForReportAsync();
    }

    [Fact]
    public async Task Running_instances_with_the_Spring_layout_report_to_a_new_editor()
    {
        await _server.SucceedAsync("config set Shop:Limit 1 --application orders --app orders");
        await using var instance = new OrdersInstance(
            _server, static source => (source.Layout, source.ApplicationName) = (ConfigurationLayout.SpringCloud, "orders"));

        await _server.SucceedAsync(IssueSam);

        await WaitForReportAsync();
        await _server.ExpectAsync($"config set Shop:Limit 2 --application orders {Wait} {AsSam}", ExitCodes.Success, "revision 2");
    }

    [Fact]
    public async Task An_instance_whose_Spring_contexts_do_not_exist_yet_rejects_the_first_change_after_a_grant()
    {
        await using var instance = new OrdersInstance(
            _server, static source => (source.Layout, source.ApplicationName, source.Optional) = (ConfigurationLayout.SpringCloud, "orders", true));

        CommandResult grant = await _server.SucceedAsync(IssueSam);

        Assert.Single((await _server.SucceedAsync($"ls {Reports} {AsSam}")).Lines);
        await _server.ExpectAsync($"config set Shop:Limit 101 --application orders {Wait} {AsSam}", ExitCodes.CheckFailed, "The change was undone.");
        Assert.DoesNotContain("warning", grant.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_first_grant_is_refused_while_an_instance_of_an_earlier_release_reports()
    {
        await CreateEarlierReportAsync();

        await _server.ExpectAsync($"{IssueSam} --yes", ExitCodes.Conflict, "orders on web-1");

        Assert.DoesNotContain("sam", (await _server.SucceedAsync("cert list")).Output, StringComparison.Ordinal);
        await _server.SucceedAsync($"rm {Reports}/earlier --app orders", IssueSam);
        await CreateEarlierReportAsync();
        await _server.SucceedAsync("cert issue tom --config --app orders", $"get {Reports}/earlier {AsSam}");
    }

    [Fact]
    public async Task Another_change_of_access_keeps_the_report_of_an_earlier_release()
    {
        await _server.SucceedAsync(IssueSam, "cert issue ann --read-only", $"rm {Reports} --app orders");
        await CreateEarlierReportAsync();

        await _server.ExpectAsync("cert revoke ann --yes", ExitCodes.Success, "orders on web-1");

        await _server.SucceedAsync($"get {Reports}/earlier {AsSam}");
    }

    [Fact]
    public async Task A_key_with_which_an_editor_locks_out_the_application_is_reported_and_can_be_repaired()
    {
        await _server.SucceedAsync("config set Shop:Limit 1 --app orders", IssueSam);
        await using var instance = new OrdersInstance(_server);
        await _server.SucceedAsync($"create /config/Shared a --acl x509:CN=sam:cdrwa,x509:CN=orders:r {AsSam}");
        Assert.Empty(await FindAsync("unreadable-key"));

        await _server.SucceedAsync($"rm /config/Shop/Limit {AsSam}", $"create /config/Shop/Limit 7 --acl auth::cdrwa {AsSam}");

        Assert.Contains("/apps/orders/config/Shop/Limit", Assert.Single(await FindAsync("unreadable-key")), StringComparison.Ordinal);
        Assert.Equal("7", (await _server.SucceedAsync("config get Shop:Limit --app orders")).Output);
        await _server.SucceedAsync("acl set /apps/orders/config/Shop/Limit world:anyone:cdrwa", $"config set Shop:Limit 2 {Wait} {AsSam}");
        Assert.Empty(await FindAsync("unreadable-key"));
        Assert.Equal(2, instance.Limit);
    }

    [Fact]
    public async Task Doctor_names_a_copied_ACL_that_missed_a_change_until_the_grant_is_repeated()
    {
        _server.IssueByHand("CN=guest", "guest.pem");
        const string Owners = "x509:CN=admin:cdrwa,x509:CN=orders:cdrwa";
        await _server.SucceedAsync(IssueSam, "create /secrets --acl x509:CN=orders:cdrwa --app orders", "cert issue tom --config --app orders --root /secrets");
        Assert.Empty(await FindAsync("copied-acl"));

        foreach (string acl in (string[])[$"{Owners},x509:CN=guest:r", Owners])
        {
            await _server.SucceedAsync($"acl set / {acl} {AsOrders}");
            Assert.Contains(await FindAsync("copied-acl"), static finding => finding.Contains("/apps/orders/config ", StringComparison.Ordinal)
                && finding.Contains("x509:CN=guest", StringComparison.Ordinal));

            await _server.SucceedAsync(IssueSam);
            Assert.Empty(await FindAsync("copied-acl"));
        }

        await _server.DenyAsync("ls /apps/orders/config --tls-cert guest.pem");
    }

    [Theory]
    [InlineData("keys")]
    [InlineData("json")]
    public async Task Later_grants_reach_the_root_its_history_and_its_reports(string layout)
    {
        _server.IssueByHand("CN=worker", "worker.pem");
        string worker = "--app orders --tls-cert worker.pem";
        await _server.SucceedAsync($"config set Key 1 --layout {layout} --app orders", "config set Key 2 --app orders", IssueSam, $"config set Key 3 {AsSam}");

        await _server.SucceedAsync("cert issue ann --read-only", $"ls {Reports} --app orders {AsAnn}");
        await _server.ExpectAsync($"config diff 1 --app orders {AsAnn}", ExitCodes.CheckFailed);
        await _server.DenyAsync($"config set Key 4 --app orders {AsAnn}");
        Assert.DoesNotContain("warning", (await _server.SucceedAsync("app add orders --identity worker.pem")).Error, StringComparison.Ordinal);

        await _server.SucceedAsync($"create {Reports}/a {worker}", $"config rollback 1 {worker}", $"config rollback 2 {AsSam}");
        Assert.Equal("2", (await _server.SucceedAsync($"config get Key {AsOrders}")).Output);
        await _server.SucceedAsync("cert revoke sam --yes", "cert issue sam --full --app orders", $"config rollback 1 {AsSam}");
    }

    [Fact]
    public async Task The_root_follows_a_change_to_the_applications_ACL()
    {
        _server.IssueByHand("CN=guest", "guest.pem");
        const string Owners = "x509:CN=admin:cdrwa,x509:CN=orders:cdrwa";
        await _server.SucceedAsync(IssueSam, $"acl set / {Owners},x509:CN=guest:r --app orders", "ls /apps/orders/config --tls-cert guest.pem");

        await _server.SucceedAsync($"acl set /apps/orders {Owners}", $"config set Key 1 {AsSam}");

        await _server.DenyAsync("ls /apps/orders/config --tls-cert guest.pem", $"ls /apps/orders{Reports} --tls-cert guest.pem");
    }

    [Theory]
    [InlineData(true, "x509:CN=admin:cdrwa,x509:CN=orders:cdrwa")]
    [InlineData(false, "x509:CN=orders:r")]
    [InlineData(false, "x509:CN=admin:cdrwa,x509:CN=orders:cdrwa,x509:CN=sam:cdrw")]
    public async Task A_root_that_an_operator_has_restricted_admits_its_editor_and_no_later_person(bool isFirst, string acl)
    {
        string[] steps = [$"acl set /secrets {acl} --app orders", $"{IssueSam} --root /secrets"];
        await _server.SucceedAsync(["create /secrets --app orders", .. isFirst ? steps : steps.Reverse()]);

        await _server.SucceedAsync("cert issue ann --read-only --app orders", $"config set Password a --root /secrets {AsSam}");

        await _server.DenyAsync($"config get --root /secrets {AsAnn}");
        await _server.SucceedAsync("cert revoke sam --yes", $"config get --root /secrets {AsOrders}");
        await _server.DenyAsync($"config get --root /secrets {AsAnn}");
    }

    [Fact]
    public async Task A_root_under_a_restricted_parent_follows_that_parent()
    {
        _server.IssueByHand("CN=guest", "guest.pem");
        const string Read = "ls /apps/orders/team/runtime --tls-cert guest.pem";
        await _server.SucceedAsync("create /team --acl x509:CN=orders:cdrwa,x509:CN=guest:r --app orders", $"{IssueSam} --root /team/runtime", Read);

        await _server.SucceedAsync("acl set /team x509:CN=orders:cdrwa --app orders");

        await _server.DenyAsync(Read);
    }

    [Fact]
    public async Task The_root_and_its_reports_follow_later_grants_independently()
    {
        await _server.SucceedAsync(IssueSam, $"rm {Reports} --app orders", "cert issue ann --read-only --app orders");
        await _server.SucceedAsync($"config get {AsAnn}", $"ls {Reports} {AsAnn}");

        await _server.SucceedAsync($"acl set {Reports} x509:CN=orders:cdrwa --app orders", $"config get {AsAnn}", $"ls {Reports} {AsSam}");

        await _server.DenyAsync($"ls {Reports} {AsAnn}");
    }

    [Fact]
    public async Task An_editor_who_becomes_a_reader_can_read_the_reports()
    {
        await _server.SucceedAsync("cert issue ann --config --app orders", IssueSam);

        await _server.SucceedAsync("cert issue ann --read-only --yes", $"config get {AsAnn}", $"ls {Reports} {AsAnn}");
    }

    [Fact]
    public async Task The_editor_of_a_restricted_document_can_use_its_earlier_history()
    {
        await _server.SucceedAsync("create /config --acl x509:CN=orders:cdrwa --app orders");
        await _server.SucceedAsync("config set Key 1 --layout json --app orders", "config set Key 2 --app orders");

        await _server.SucceedAsync(IssueSam, $"config rollback 1 {AsSam}");
    }

    [Fact]
    public async Task A_root_that_contains_other_roots_or_a_queue_needs_a_confirmation()
    {
        await _server.SucceedAsync("config set Key 1 --root /svc/a --app orders", "create -p /queues/mails/queue-0000000000 --app orders");

        await _server.ExpectAsync($"{IssueSam} --root /svc", ExitCodes.Declined, "/apps/orders/svc/a");
        await _server.ExpectAsync($"{IssueSam} --root /queues", ExitCodes.Declined, "/apps/orders/queues/mails");

        await _server.SucceedAsync($"{IssueSam} --root /svc --yes", "cert revoke sam --yes", "cert issue tom --config --app orders --root /svc/a");
    }

    [Fact]
    public async Task An_editor_is_listed_renewed_and_revoked_and_leaves_no_ACL_behind()
    {
        await _server.SucceedAsync(IssueSam, "cert issue tom --config --app orders", $"config set Key 1 {AsSam}");

        await _server.SucceedAsync("cert renew sam", "cert revoke sam --previous --yes", "cert revoke tom --yes", $"config set Key 2 {AsSam}");

        Assert.Contains("config (orders:/config)", (await _server.SucceedAsync("cert list")).Output, StringComparison.Ordinal);
        JsonElement row = (await _server.SucceedAsync("cert list --json")).Json.EnumerateArray().Last(static row => row.GetProperty("name").ValueEquals("sam"));
        Assert.Equal("config orders /config", $"{row.GetProperty("role")} {row.GetProperty("application")} {row.GetProperty("root")}");
        await _server.SucceedAsync("cert revoke sam --yes", $"config rollback 1 {AsOrders}");
        Assert.False(await _server.AcceptsAsync("ensemble/people/sam/sam.pem"));
        Assert.Equal(["world:anyone:cdrwa"], (await _server.SucceedAsync("acl /config --app orders")).Lines);
        await _server.ExpectAsync($"ls {Reports} --app orders", ExitCodes.NotFound);
    }

    [Fact]
    public async Task Issuing_the_name_again_replaces_the_role_or_the_root()
    {
        await _server.SucceedAsync("cert issue sam --full", $"create /own --acl auth::cdrwa --app orders {AsSam}");

        await _server.SucceedAsync($"{IssueSam} --yes", $"config set Key 1 {AsSam}");
        await _server.DenyAsync($"ls / {AsSam}", $"get /own {AsSam}", $"ls /apps {Sam}");

        await _server.SucceedAsync("cert issue sam --config --root /team/runtime --yes", "cert issue sam --config", $"config set Key 1 --root /team/runtime {AsSam}");
        await _server.DenyAsync($"config get {AsSam}", $"ls /team {AsSam}");
        await _server.ExpectAsync($"ls {Reports} --app orders", ExitCodes.NotFound);

        await _server.SucceedAsync("cert issue sam --read-only --yes", $"config get {AsSam}", $"config get --root /team/runtime {AsSam}");
        await _server.DenyAsync($"config set Key 2 --root /team/runtime {AsSam}");

        await _server.SucceedAsync($"{IssueSam} --yes");
        await _server.ExpectAsync("app remove orders --yes", ExitCodes.Success, "also removes 'sam'");
        Assert.Equal(["world:anyone:cdrwa"], (await _server.SucceedAsync("acl /apps/orders/config")).Lines);
    }

    [Fact]
    public async Task A_grant_that_is_too_wide_is_refused_and_one_that_misses_a_key_needs_a_confirmation()
    {
        await _server.ExpectAsync("cert issue sam --config", ExitCodes.Usage, "needs --app");
        await _server.ExpectAsync("cert issue sam --full --app orders --root /config", ExitCodes.Usage, "only with --config");
        foreach (string options in (string[])["--root /", "--root /:config-status", "--full"])
            await _server.ExpectAsync($"{IssueSam} {options}", ExitCodes.Usage);

        await _server.SucceedAsync("config set Password a --app orders", "acl set /config/Password x509:CN=orders:r --app orders");
        await _server.ExpectAsync($"{IssueSam} --root /config/Limits", ExitCodes.Usage, "is a section");
        await _server.ExpectAsync(IssueSam, ExitCodes.Declined, "can delete such a key");
        await _server.ExpectAsync($"{IssueSam} --yes", ExitCodes.Success, "may not read /apps/orders/config/Password");

        await _server.SucceedAsync("acl set /config/Password x509:CN=orders:r,x509:CN=sam:rw --app orders", IssueSam);
    }

    [Fact]
    public async Task A_history_that_is_too_large_to_move_loses_its_oldest_revisions_only_after_a_confirmation()
    {
        // Old values are compressed, so only random ones take up space.
        byte[] value = new byte[300_000];
        for (int seed = 1; seed <= 5; seed++)
        {
            new Random(seed).NextBytes(value);
            await File.WriteAllTextAsync(_server.PathOf("value"), Convert.ToBase64String(value));
            await _server.SucceedAsync("config set Key --file value --app orders");
        }

        await _server.ExpectAsync(IssueSam, ExitCodes.Declined, "too large to move");

        await _server.SucceedAsync($"{IssueSam} --yes", $"config rollback 3 {AsSam}");
    }

    private async Task<string[]> FindAsync(string check) =>
    [
        .. from finding in (await _server.RunAsync("doctor --json")).Json.GetProperty("findings").EnumerateArray()
           where finding.GetProperty("check").ValueEquals(check)
           select finding.ToString(),
    ];

    /// <summary>Stores a report with the properties that release 0.11.0 requires.</summary>
    private Task<CommandResult> CreateEarlierReportAsync() => _server.SucceedAsync(
        $$$"""create -p {{{Reports}}}/earlier {"application":"orders","host":"web-1","processId":7,"layout":0,"zxids":{"/":0}} --app orders""");

    private Task WaitForReportAsync() => Eventually.HoldsAsync(
        async () => (await _server.RunAsync($"config status {AsSam}")).ExitCode == ExitCodes.Success, static () => "The editor sees no instance.");
}
