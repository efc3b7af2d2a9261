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
    public async Task A_deleted_registry_is_restored_with_a_warning()
    {
        await using SecuredServer server = await StartAsync(dataDirectory: _data.Path);
        await server.SucceedAsync("app add orders");
        string restore = $"{await MarkAsync(server)} /apps";
        await server.SucceedAsync("rm /apps/:registry/orders", restore, $"ls / --app orders {AsOrders}", "rm -r /apps --yes");

        await server.ExpectAsync(restore, ExitCodes.Success, "the access that they had in the backup");

        await server.SucceedAsync($"ls / --app orders {AsOrders}");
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
