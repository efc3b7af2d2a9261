using Coordination.Cli.Applications;
using Coordination.Cli.Ensembles;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Server;
using Coordination.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Coordination.Cli.Tests.Core;

/// <summary>Another client writes a znode after a command, or its user, has read it. The command must not undo that write.</summary>
public sealed class OvertakenCommandTests : IAsyncLifetime
{
    private static readonly Acl Ann = new(Permissions.Read, "digest", DigestIdentity.Create("ann", "secret"));

    private TestTool _tool = null!;
    private FaultProxy _proxy = null!;

    public async ValueTask InitializeAsync()
    {
        _tool = await TestTool.StartAsync(new()
        {
            Configure = static options =>
            {
                options.Security.SuperDigest = DigestIdentity.Create("super", "secret");
                options.Security.InheritAcls = true;
            },
        });
        _proxy = FaultProxy.Start(_tool.Server.ConnectionString);
        _tool.Variables["COORDINATION_SERVER"] = _proxy.ConnectionString;
        await _tool.Client.CreateAsync("/a", "old");
    }

    public async ValueTask DisposeAsync()
    {
        await _tool.DisposeAsync();
        await _proxy.DisposeAsync();
    }

    [Theory]
    [InlineData("rm /a")]
    [InlineData("acl set /a world:anyone:ra --yes")]
    public async Task A_command_with_an_old_version_changes_nothing(string command)
    {
        await _tool.Client.SetAsync("/a", "newer");
        ZnodeStat before = await _tool.Client.SetAclAsync("/a", Acl.Open);

        (await _tool.RunAsync([.. command.Split(' '), "--if-version", "0"])).Expect(ExitCodes.Conflict);

        Assert.Equal(before, await _tool.Client.ExistsAsync("/a"));
    }

    [Theory]
    [InlineData(OpCode.SetData, """{"path": "/a", "value": "imported"}""")]
    [InlineData(OpCode.Multi, """{"path": "/a", "value": "imported"}, {"path": "/b", "value": ""}""")]
    public async Task An_import_overwrites_only_the_value_that_it_compared(OpCode request, string znodes)
    {
        Task writing = WriteBeforeAsync(request, "/a", "newer");

        (await ImportAsync(znodes)).Expect(ExitCodes.Conflict);

        await writing;
        Assert.Equal("newer", await ReadAsync("/a"));
    }

    [Fact]
    public async Task An_import_that_creates_a_large_value_in_two_steps_keeps_a_write_between_them()
    {
        Task writing = WriteBeforeAsync(OpCode.SetData, "/large", "newer");

        (await ImportAsync($$"""{"path": "/large", "value": "{{new string('x', 1_048_000)}}"}""")).Expect(ExitCodes.Conflict);

        await writing;
        Assert.Equal("newer", await ReadAsync("/large"));
    }

    [Fact]
    public async Task An_import_replaces_only_its_own_temporary_ACL()
    {
        Task granting = GrantBeforeAsync("/b");

        CommandResult result =
            await ImportAsync("""{"path": "/b", "value": "", "acl": ["world:anyone:r"]}, {"path": "/b/c", "value": ""}""");

        result.Expect(ExitCodes.Conflict);
        await granting;
        Assert.Contains(Ann, (await _tool.Client.GetAclAsync("/b")).Entries);
    }

    [Fact]
    public async Task An_ACL_edit_keeps_an_entry_that_was_added_meanwhile()
    {
        await using CoordinationClient client = TestClient.Create(_proxy.ConnectionString);
        Acl bob = Ann with { Id = DigestIdentity.Create("bob", "secret") };

        await Task.WhenAll(GrantBeforeAsync("/a"), new AclEditor(client).ChangeAsync("/a", acl => [.. acl, bob], Cancellation));

        Assert.Equal([.. Acl.Open, Ann, bob], (await client.GetAclAsync("/a")).Entries);
    }

    [Theory]
    [InlineData("quota set /a --bytes 1MiB")]
    [InlineData("quota rm /a")]
    public async Task A_quota_command_keeps_newer_limits(string command)
    {
        const string Limits = "/zookeeper/quota/a/zookeeper_limits";
        await _tool.SucceedAsync("quota", "set", "/a", "--count", "100");
        Task writing = WriteBeforeAsync(OpCode.Multi, Limits, "count=200,bytes=-1");

        (await _tool.RunAsync(command.Split(' '))).Expect(ExitCodes.Conflict, "Another change came first");

        await writing;
        Assert.Equal("count=200,bytes=-1", await ReadAsync(Limits));
    }

    [Fact]
    public async Task Adopting_a_service_keeps_the_newest_data_of_its_instances()
    {
        const string Instance = "/apps/:services/orders/static";
        await _tool.Client.CreateAsync(Instance, "old", new() { PersistentParents = true });
        (_tool.Variables["COORDINATION_USER"], _tool.Variables["COORDINATION_PASSWORD"]) = ("super", "secret");
        Task writing = _proxy.BeforeRequestAsync(
            OpCode.Multi, Instance, () => _tool.SucceedAsync("set", Instance, "newer", "--server", _tool.Server.ConnectionString));

        await _tool.SucceedAsync("app", "add", "orders", "--adopt-apps", "--yes", "--identity", $"digest:{Ann.Id}");

        await writing;
        Assert.Equal("newer", (await _tool.SucceedAsync("get", Instance)).Output);
    }

    [Fact]
    public async Task A_change_of_the_members_fails_if_it_rests_on_an_older_list()
    {
        LinuxOnly.Require();
        await using EmbeddedEnsemble ensemble = await EmbeddedEnsemble.StartAsync(2, new EmbeddedEnsembleOptions
        {
            TimeProvider = new FakeTimeProvider(),
            Configure = static (_, options) => (options.ReconfigEnabled, options.Security.SkipAccessLists) = (true, true),
        });
        await using CoordinationClient client = TestClient.Create(ensemble.ConnectionString);
        QuorumConfiguration current = await Membership.ReadAsync(client, Cancellation);
        QuorumConfiguration older = new(current.Members, current.Version - 1);

        var error = await Assert.ThrowsAsync<CliException>(() => Membership.ReplaceAsync(client, older, [.. older.Members], Cancellation));

        Assert.Equal(ExitCodes.Conflict, error.Code);
        Assert.Equal(current.Version, (await Membership.ReadAsync(client, Cancellation)).Version);
    }

    private Task<CommandResult> ImportAsync(string znodes) =>
        _tool.WithInput($$"""{"znodes": [{{znodes}}]}""").RunAsync("import", "-", "--overwrite");

    private Task WriteBeforeAsync(OpCode request, string path, string text) =>
        _proxy.BeforeRequestAsync(request, path, () => _tool.Client.SetAsync(path, text).AsTask());

    private Task GrantBeforeAsync(string path) =>
        _proxy.BeforeRequestAsync(OpCode.SetAcl, path, () => _tool.Client.SetAclAsync(path, [.. Acl.Open, Ann]).AsTask());

    private async Task<string?> ReadAsync(string path) => (await _tool.Client.TryGetAsync(path))?.ReadText();
}
