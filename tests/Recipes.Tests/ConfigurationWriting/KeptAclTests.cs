using Coordination.Client;
using Coordination.Protocol;
using Coordination.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Coordination.Recipes.Tests;

public sealed class KeptAclTests : HostFixture
{
    private static readonly Acl[] Secret = [new(Permissions.All, "ip", "127.0.0.1")];

    [Fact]
    public async Task The_injected_writer_logs_its_warnings_and_a_running_application_sees_no_kept_ACL()
    {
        await WriteAsync("/config", "");
        using IHost host = BuildHost();
        IConfigurationWriter writer = host.Services.GetRequiredService<IConfigurationWriter>();
        await writer.ImportAsync("""{"Secrets": {"Db": 1, "a/b": 1}}""");
        await Writer.SetAclAsync("/config/Secrets", Secret);
        await writer.RemoveAsync("Secrets:Db");

        ConfigurationCommit commit = await writer.SetAsync("Secrets:a/b", "2");

        Assert.EndsWith(Assert.Single(commit.Warnings), Assert.Single(Log.GetSnapshot(), static line => line.Id == 3215).Message, StringComparison.Ordinal);
        await UntilAsync(() => ConfigurationOf(host)["Secrets:a/b"] == "2", "the change arrives");
        Assert.Empty(ConfigurationOf(host).GetSection("").GetChildren());
    }

    [Fact]
    public async Task One_change_can_start_the_history_and_keep_an_ACL_for_a_writer_in_another_chroot()
    {
        await Writer.CreateAsync("/shop");
        await Writer.CreateAsync("/shop/Password", "1"u8.ToArray(), new() { Acl = Secret });
        await using CoordinationClient inside = TestClient.Create($"{Server.ConnectionString}/shop");

        Assert.Equal(1, (await new ConfigurationWriter(inside, "/").RemoveAsync("Password")).Revision);
        await new ConfigurationWriter(Writer, "/shop").SetAsync("Password", "2");

        Assert.Equal(Secret, (await Writer.GetAclAsync("/shop/Password")).Entries);
    }

    [Fact]
    public async Task A_kept_ACL_adds_nothing_to_its_root_so_an_outer_root_can_remove_that()
    {
        var nested = new ConfigurationWriter(Writer, "/config/orders");
        await nested.SetAsync("Password", "1");
        await Writer.SetAclAsync("/config/orders/Password", Secret);
        await nested.RemoveAsync("Password");
        await nested.SetAsync("Vat", "19");

        Assert.Equal(["Vat"], (await Writer.GetChildrenAsync("/config/orders")).Names);
        await new ConfigurationWriter(Writer, "/config").RemoveAsync("orders");
        Assert.Null(await Writer.ExistsAsync("/config/orders"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_ACL_that_another_client_left_beside_a_protected_root_adds_no_permission(bool copiesRootAcl)
    {
        const string Directory = "/:config-history/acls-config";
        Znode root = await Writer.CreateAsync("/config", options: new() { Acl = Secret });
        await Writer.CreateOrSetAsync($"{Directory}/{KeptAclPaths.MarkerOf(root.Stat)}", "");
        await Writer.CreateAsync(
            $"{Directory}/key-PASSWORD", options: new() { CreateParents = true, Acl = [.. Secret, new(Permissions.Write, "world", "anyone")] });
        if (copiesRootAcl)
            await Writer.SetAclAsync(Directory, Secret);

        CoordinationException refusal = await Assert.ThrowsAsync<CoordinationException>(
            () => new ConfigurationWriter(Writer, "/config").SetAsync("Password", "1"));

        Assert.Equal((ErrorCode.InvalidAcl, null), (refusal.Code, await Writer.ExistsAsync("/config/Password")));
    }

    [Fact]
    public async Task An_ACL_that_another_client_left_outside_a_protected_chroot_adds_no_reader()
    {
        await Writer.CreateAsync("/apps", options: new() { Acl = Secret });
        await Writer.CreateAsync(
            "/:config-history/acls/key-APPS%3ASHOP%3ACONFIG%3APASSWORD", options: new() { CreateParents = true, Acl = [.. Secret, .. Acl.ReadOnly] });
        await using CoordinationClient inside = TestClient.Create($"{Server.ConnectionString}/apps/shop");
        var writer = new ConfigurationWriter(inside, "/config");

        Assert.Empty((await writer.SetAsync("Vat", "19")).Warnings);
        Assert.Equal(ErrorCode.InvalidAcl, (await Assert.ThrowsAsync<CoordinationException>(() => writer.SetAsync("Password", "1"))).Code);
    }

    [Fact]
    public async Task A_key_returns_with_its_own_writer_until_the_ACL_of_the_root_changes()
    {
        Acl[] own = [.. Secret, new(Permissions.Write, "ip", "192.0.2.1")];
        await Writer.CreateAsync("/config", options: new() { Acl = [.. Secret, .. Acl.ReadOnly] });
        await Writer.CreateAsync("/config/Own", "1"u8.ToArray(), new() { Acl = own });
        await Writer.CreateAsync("/config/Narrow", "1"u8.ToArray(), new() { Acl = Secret });
        var writer = new ConfigurationWriter(Writer, "/config");
        await writer.RemoveAsync("Own");
        Assert.Empty((await writer.SetAsync("Own", "2")).Warnings);
        Assert.Equal(own, (await Writer.GetAclAsync("/config/Own")).Entries);

        long removal = (await writer.RemoveAsync("Own")).Revision!.Value;
        await writer.RemoveAsync("Narrow");
        await Writer.SetAclAsync("/config", [.. Secret, new(Permissions.Read, "ip", "192.0.2.2")]);

        Assert.Equal(ErrorCode.InvalidAcl, (await Assert.ThrowsAsync<CoordinationException>(() => writer.SetAsync("Own", "3"))).Code);
        await writer.SetAsync("Narrow", "3");
        Assert.Equal(Secret, (await Writer.GetAclAsync("/config/Narrow")).Entries);

        // A rollback has the same ACL from the history.
        Assert.Empty((await writer.CommitAsync(await writer.PlanRollbackAsync(removal - 1))).Warnings);
        Assert.Equal(own, (await Writer.GetAclAsync("/config/Own")).Entries);
    }

    [Fact]
    public async Task A_writer_that_may_not_write_beside_the_root_keeps_the_ACL_inside_it()
    {
        var writer = new ConfigurationWriter(Writer, "/config");
        await writer.SetAsync("Password", "1");
        await Writer.SetAclAsync("/config/Password", Secret);
        await Writer.SetAclAsync("/:config-history", Acl.ReadOnly);

        Assert.Empty((await writer.RemoveAsync("Password")).Warnings);
        await writer.SetAsync("Password", "2");

        Assert.Equal(Secret, (await Writer.GetAclAsync("/config/Password")).Entries);
    }

    [Theory]
    [InlineData(FrameDirection.ToServer)]
    [InlineData(FrameDirection.ToClient)]
    public async Task The_ACL_is_kept_although_the_transaction_or_its_reply_is_lost(FrameDirection direction)
    {
        await using var proxy = FaultProxy.Start(Server.ConnectionString);
        await using CoordinationClient client = TestClient.Create(proxy.ConnectionString);
        var writer = new ConfigurationWriter(client, "/config");
        await writer.SetAsync("Password", "1");
        await Writer.SetAclAsync("/config/Password", Secret);
        int seen = 0;
        proxy.Filter = frame => frame.Direction == direction && frame.Body.Span.IndexOf("0000000002"u8) >= 0 && Interlocked.Increment(ref seen) == 1
            ? FrameVerdict.Cut
            : FrameVerdict.Forward;

        Assert.Empty((await writer.RemoveAsync("Password")).Warnings);
        await writer.SetAsync("Password", "2");

        Assert.NotEqual(0, seen);
        Assert.Equal(Secret, (await Writer.GetAclAsync("/config/Password")).Entries);
    }

    [Fact]
    public async Task A_Spring_key_keeps_its_ACL_when_it_returns_at_another_path()
    {
        var writer = new ConfigurationWriter(Writer, "/config", ConfigurationLayout.SpringCloud);
        await writer.SetAsync("a", "1");
        await Writer.CreateAsync("/config/application/db.password", "1"u8.ToArray(), new() { Acl = Secret });

        await writer.RemoveAsync("db:password");
        await writer.SetAsync("db:password", "2");

        Assert.Equal(Secret, (await Writer.GetAclAsync("/config/application/db/password")).Entries);
    }

    [Fact]
    public async Task A_long_protected_list_of_equal_values_can_shift()
    {
        var writer = new ConfigurationWriter(Writer, "/config");
        await writer.SetAsync("List", "");
        await Writer.SetAclAsync("/config/List", Secret);
        string elements = string.Join(',', Enumerable.Repeat("1,2", 1000));
        await writer.ImportAsync($$"""{"List": [{{elements}}]}""");

        ConfigurationCommit commit = await writer.ImportAsync($$"""{"List": [0,{{elements}}]}""");

        Assert.Equal((2001, null), (commit.Changes.Count, commit.Warning));
    }
}
