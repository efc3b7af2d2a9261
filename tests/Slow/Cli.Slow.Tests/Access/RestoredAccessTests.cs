using Coordination.Cli.Slow.Tests.Ensembles;
using Coordination.Cli.Tests;
using Coordination.Cli.Tests.Applications;
using Coordination.Client;
using Coordination.Testing;
using static Coordination.Cli.Tests.Applications.SecuredServer;

namespace Coordination.Cli.Slow.Tests.Access;

public sealed class RestoredAccessTests : IDisposable
{
    private const string AsBob = "--context ensemble/people/bob/context.json";

    private readonly TempDirectory _data = new();

    [Theory]
    [InlineData("RESTORE /apps/orders", false)]
    [InlineData("RESTORE / --app orders", false)]
    [InlineData("RESTORE / " + AsOrders, false)]
    [InlineData("RESTORE /", false)]
    [InlineData("RESTORE /apps/orders", true)]
    [InlineData("import apps.json", true)]
    public async Task Restored_data_has_todays_access(string command, bool deletesRoot)
    {
        await using SecuredServer server = await StartAsync(dataDirectory: _data.Path);
        await server.SucceedAsync("app add orders", "app add old", "cert issue ann --full", "create /apps/orders/a before");
        await server.SucceedAsync("create /apps/orders/own --acl x509:CN=ann:cdrwa,x509:CN=orders:cdrwa", "export /apps -o apps.json");
        string restore = await MarkAsync(server);
        await server.SucceedAsync("cert issue ann --read-only --yes", "cert issue bob --full", "app remove old --yes");
        await server.SucceedAsync(deletesRoot ? "rm -r /apps/orders --yes" : "set /apps/orders/a after");

        await server.SucceedAsync($"{command.Replace("RESTORE", restore, StringComparison.Ordinal)} --overwrite", "app add shop");

        await server.DenyAsync($"set /apps/orders/a 1 {AsAnn}", $"set /apps/orders/own 1 {AsAnn}", $"create /apps/shop/a {AsAnn}", $"create /a {AsAnn}");
        Assert.Equal("before", (await server.SucceedAsync($"get /apps/orders/own {AsAnn}", $"get /a {AsOrders}")).Output);
        await server.SucceedAsync($"set /a 1 --app orders {AsBob}", $"create /a --app shop {AsBob}");
        await server.ExpectAsync("ls / --app old", ExitCodes.NotFound);
    }

    [Theory]
    [InlineData("/apps/orders")]
    [InlineData("/apps/orders/config")]
    public async Task A_restored_configuration_root_has_todays_editors_and_people(string deleted)
    {
        await using SecuredServer server = await StartAsync(dataDirectory: _data.Path);
        await server.SucceedAsync("app add orders", "cert issue sam --full --app orders", "cert issue ann --config --app orders", "config set Key 1 --app orders");
        string restore = $"{await MarkAsync(server)} {deleted}";
        await server.SucceedAsync("cert issue ann --read-only --yes", "cert issue sam --config --yes", "cert issue bob --full", $"rm -r {deleted} --yes");

        await server.SucceedAsync(restore);

        await server.SucceedAsync($"config set Key 2 {AsSam}", $"ls /:config-status/%2Fconfig {AsSam}", $"config set Key 3 --app orders {AsBob}");
        await server.DenyAsync($"ls / {AsSam}", $"config set Key 4 {AsAnn}", $"create /:config-status/%2Fconfig/a {AsSam}");
        await server.SucceedAsync("cert issue cem --read-only", "get /apps/orders/config/Key --tls-cert ensemble/people/cem/cem.pem");
    }

    [Fact]
    public async Task A_secret_is_not_restored_into_an_opened_znode_unless_its_ACL_is_restored_too()
    {
        await using SecuredServer server = await StartAsync(dataDirectory: _data.Path);
        await server.SucceedAsync("app add orders", "cert issue ann --read-only", $"create /key secret --acl auth::cdrwa {AsOrders}");
        string restore = $"{await MarkAsync(server)} /apps/orders --overwrite";
        await server.SucceedAsync("rm /apps/orders/key", "create /apps/orders/key");

        await server.ExpectAsync(restore, ExitCodes.Declined, "x509:CN=ann could read");

        Assert.Equal("secret", (await server.SucceedAsync($"{restore} --restore-acls", $"get /key {AsOrders}")).Output);
        await server.DenyAsync($"get /apps/orders/key {AsAnn}");
    }

    [Fact]
    public async Task An_identity_that_has_moved_to_another_application_does_not_regain_a_restored_root()
    {
        await using SecuredServer server = await StartAsync(dataDirectory: _data.Path);
        server.IssueByHand("CN=worker", "worker.pem");
        await server.SucceedAsync("app add orders", "app add orders --identity worker.pem", "create /apps/orders/own --acl x509:CN=worker:cdrwa");
        string restore = $"{await MarkAsync(server)} /apps/orders";
        await server.SucceedAsync("app add orders --remove-identity worker.pem --yes", "app add shop --identity worker.pem --yes", "rm -r /apps/orders --yes");

        await server.ExpectAsync(restore, ExitCodes.Success, "--reset-acls");

        await server.DenyAsync("ls /apps/orders --tls-cert worker.pem", "get /apps/orders/own --tls-cert worker.pem");
        await server.SucceedAsync("app add orders --reset-acls --yes", $"get /own {AsOrders}");
    }

    [Fact]
    public async Task A_deleted_registry_is_restored_with_a_warning()
    {
        await using SecuredServer server = await StartAsync(dataDirectory: _data.Path);
        await server.SucceedAsync("app add orders");
        string restore = $"{await MarkAsync(server)} /apps";
        await server.SucceedAsync("rm /apps/:registry/orders", restore, $"ls / --app orders {AsOrders}", "rm -r /apps --yes");

        await server.ExpectAsync(restore, ExitCodes.Success, "the access that they had in the backup");

        await server.SucceedAsync($"ls / --app orders {AsOrders}");
    }

    [Fact]
    public async Task Doctor_reports_a_revocation_that_a_full_restore_undid_until_it_is_repeated()
    {
        await using var tool = new TestTool();
        string Ports() => string.Join(',', LoopbackPort.Free(3));
        await tool.SucceedAsync("init", "--client-port", Ports(), "--quorum-port", Ports(), "--election-port", Ports(), "--admin-port", Ports());
        tool.Variables["COORDINATION_CONTEXT"] = "ensemble/context.json";
        string[] files = [.. Enumerable.Range(1, 3).Select(static id => $"ensemble/member-{id}/zoo.cfg")];
        RunningCommand[] members = Serve();
        await tool.WaitForMembersAsync(3);
        await tool.SucceedAsync("cert", "issue", "ann", "--full");
        await tool.SucceedAsync("backup", "monday.snapshot");
        await tool.SucceedAsync("cert", "revoke", "ann", "--yes");
        Assert.DoesNotContain("revocation", (await tool.RunAsync("doctor")).Output, StringComparison.Ordinal);

        await Task.WhenAll(members.Select(static member => member.InterruptAsync()));
        foreach (string lost in Directory.GetDirectories(tool.Directory.Path, "version-2", SearchOption.AllDirectories))
            Directory.Delete(lost, recursive: true);
        await tool.SucceedAsync(["restore", "monday.snapshot", "--overwrite", .. files.Select(static file => $"--config={file}")]);
        Serve();
        await Eventually.HoldsAsync(async () => (await tool.RunAsync("end-hold", "--yes")).ExitCode == ExitCodes.Success, static () => "end-hold");
        await tool.WaitForMembersAsync(3);

        Assert.Contains("revoked certificates of x509:CN=ann", (await tool.RunAsync("doctor")).Expect(ExitCodes.CheckFailed).Output, StringComparison.Ordinal);
        await tool.SucceedAsync("cert", "revoke", "--again");
        Assert.DoesNotContain("revocation", (await tool.RunAsync("doctor")).Output, StringComparison.Ordinal);

        RunningCommand[] Serve() => [.. files.Select(file => tool.Start(["serve", file, .. RelaxedTimeouts.Arguments]))];
    }

    public void Dispose() => _data.Dispose();

    /// <summary>Returns the start of a command that restores a subtree to its present state.</summary>
    private async Task<string> MarkAsync(SecuredServer server)
    {
        await using CoordinationClient client = ClientSettings.CreateClient(ClientSettings.ToOptions(server.Administrator));
        Znode mark = await client.CreateAsync("/mark", default, cancellationToken: Cancellation);
        return $"restore {Path.GetRelativePath(server.Tool.Directory.Path, _data.Path)} --to {mark.Stat.Czxid} --subtree";
    }
}
