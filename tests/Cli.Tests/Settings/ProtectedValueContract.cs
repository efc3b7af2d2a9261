using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Tests.Settings;

/// <summary>Plays changes to protected keys through every writer, and reads as an outsider that may read the rest of the root.</summary>
public abstract class ProtectedValueContract(string server, TimeProvider? clock, bool inherits)
{
    private const string Section = "set Secrets:Db hunter1; protect Secrets";
    private const string Tenant = """import {"Tenants":[{"Key":"hunter1"}]}""";
    private const string Named = """import {"T":[{"Name":"a","Plan":1,"Key":"hunter1"}]}; protect T/0/Key""";
    private const string Insertion = """import {"Tenants":[{"Key":"new"},{"Key":"hunter1"}]}""";

    private static readonly Acl[] Shared = [.. Acl.Creator, new(Permissions.Read, "ip", "127.0.0.1")];

    /// <summary>The steps, and the cause for which the last one is refused. Revision 1 precedes them.</summary>
    private static readonly (string Steps, string? Refusal)[] Table =
    [
        ($"{Section}; rm Secrets:Db; set Secrets:Database hunter2; rm Secrets:Database; set SECRETS:A:B hunter3", null),
        ($$"""{{Section}}; import {"Vat":1} --prune; set Secrets:Db hunter2""", null),
        ($"{Section}; rollback 1; set Secrets:Db hunter2", null),
        ($"{Section}; rm Secrets:Db; rollback 2; set Secrets:Other hunter2", null),
        ($"{Section}; set Secrets:Db --null; set Secrets:Db hunter2", null),
        ($"{Section}; set Secrets {{}} --section --yes; set Secrets:Db hunter2", null),
        ("set Db:Password hunter1; protect Db/Password; rm Db:Password; set Db:Host db; set Db:Password hunter2", null),
        ($"{Section}; set Secrets:prod/db hunter2", "stored outside"),
        ($$$"""{{{Section}}}; import {"Secrets":{"https://db/":"hunter2"}}""", "stored outside"),
        ($"{Section}; rm Secrets:Db; set secrets:prod/db hunter2", "stored outside the ACL of /config/secrets,"),
        ($"{Section}; set Secrets:prod/db --null; set Secrets:prod/db hunter2", "stored outside"),
        ($$$"""{{{Section}}}; import {"Secrets":{"Db":"\ufeffhunter2"}}""", "stored outside"),
        ($"{Section}; set Routes:a/b 1; protect :extra-keys; rm Routes:a/b; set Secrets:prod/db hunter2", null),
        ($"{Tenant}; protect Tenants/0/Key; {Insertion}", "another element"),
        ($"{Insertion}; protect Tenants/1; {Tenant}", "another element"),
        ($$"""{{Named}}; import {"T":[{"Name":"b","Plan":1,"Key":"new"},{"Name":"a","Plan":1,"Key":"hunter2"}]}""", "another element"),
        ($$"""{{Named}}; import {"T":[{"Name":"a","Plan":2,"Key":"hunter2"},{"Name":"b","Plan":1,"Key":"new"}]}""", null),
        ("""import {"T":[{"On":true,"Key":"hunter1"}]}; protect T/0; import {"T":[{"On":false,"Key":"hunter1"},{"On":true}]}""", null),
        ($"{Tenant}; protect Tenants; {Insertion}", null),
        ($$"""{{Tenant}}; protect Tenants/0/Key; {{Tenant}}; import {"Tenants":[{"Key":"hunter2"},{"Key":"new"}]}""", null),
    ];

    public static TheoryData<WriterKind> Writers => [.. Enum.GetValues<WriterKind>()];

    public static TheoryData<WriterKind, string, string?> Cases =>
        [.. from writer in Enum.GetValues<WriterKind>() from row in Table select (writer, row.Steps, row.Refusal)];

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task An_outsider_never_reads_a_protected_value(WriterKind writer, string steps, string? refusal)
    {
        await using ProtectedRoot root = await CreateAsync(writer, Shared);
        int last = steps.LastIndexOf("; ", StringComparison.Ordinal);
        await PlayAsync(root, steps[..last]);
        long before = (await root.Writer.ReadAsync()).Zxid;

        WriteOutcome outcome = await root.RunAsync(steps[(last + 2)..]);

        Assert.Empty(await root.FindLeaksAsync());
        Assert.Matches(refusal ?? "^$", outcome.Message);
        Assert.DoesNotContain("hunter", outcome.Message, StringComparison.Ordinal);
        Assert.Equal((refusal is not null, refusal is not null), (outcome.IsRefused, (await root.Writer.ReadAsync()).Zxid == before));
    }

    [Theory]
    [MemberData(nameof(Writers))]
    public async Task A_root_with_one_ACL_throughout_or_none_gets_no_refusal_or_warning(WriterKind writer)
    {
        foreach (IReadOnlyList<Acl> acl in (IReadOnlyList<Acl>[])[Acl.Creator, Acl.Open])
        {
            await using ProtectedRoot root = await CreateAsync(writer, acl);
            await PlayAsync(root, $"set Secrets:Db hunter1; {Tenant}");
            await PlayAsync(root, $"set Secrets:a/b hunter2; set Secrets:a/b hunter3; {Insertion}; {Tenant}; rm Secrets:Db; set Secrets:Db hunter4");
            await PlayAsync(root, """set Secrets:Db --null; import {"Vat":1} --prune; rollback 5""");

            // With inherited ACLs, this mixes copies of the root's ACL with open znodes.
            await root.Writer.PurgeHistoryAsync();
            await root.Ann.SetAclAsync("/config/Secrets", acl);
            await root.Ann.SetAclAsync("/config/Tenants/0", acl);
            await PlayAsync(root, $"set Secrets:c/d hunter5; {Insertion}; rm Secrets:Db");

            Assert.Null(await root.Ann.ExistsAsync("/config/:config-history/acls"));
            Assert.Null(await root.Ann.ExistsAsync("/:config-history/acls-config"));
            Assert.Equal(acl == Acl.Open, (await root.FindLeaksAsync()).Count > 0);
        }
    }

    [Theory]
    [MemberData(nameof(Writers))]
    public async Task An_exposed_key_is_named_and_can_be_changed_with_a_warning(WriterKind writer)
    {
        const string Import = """import {"Secrets":{"Db":"hunter1","prod/db":"hunter2"}}""";
        await using ProtectedRoot root = await CreateAsync(writer, Shared);
        await PlayAsync(root, Import);

        AssertWarns("can read 'Secrets:prod/db'.", await root.RunAsync("protect Secrets"));
        await PlayAsync(root, $"{Import}; set Routes:a/b 1");
        AssertWarns("can read 'Secrets:prod/db'.", await root.RunAsync("set Secrets:prod/db hunter3"));
        AssertWarns("Purge the history", await root.RunAsync("rm Secrets:prod/db"));
        AssertWarns("can read 'Secrets:prod/db'.", await root.RunAsync("rollback 4"));
    }

    [Theory]
    [MemberData(nameof(Writers))]
    public async Task A_key_is_removed_with_a_warning_if_its_ACL_cannot_be_kept(WriterKind writer)
    {
        await using ProtectedRoot root = await CreateAsync(writer, Shared);
        await PlayAsync(root, Section);
        foreach (string directory in (string[])["/config/:config-history/acls", "/:config-history/acls-config"])
        {
            await root.Ann.CreateOrSetAsync($"{directory}/key-OTHER", "");
            await root.Ann.SetAclAsync(directory, Acl.ReadOnly);
        }

        AssertWarns("ACL of /config/Secrets could not be kept", await root.RunAsync("rm Secrets:Db"));

        Assert.Equal(["Vat"], (await root.Writer.ReadAsync()).Snapshot.Values.Keys);
    }

    [Fact]
    public async Task A_kept_ACL_is_no_key_survives_a_purge_and_is_used_once()
    {
        await using ProtectedRoot root = await CreateAsync(WriterKind.Code, Shared);
        await PlayAsync(root, $"{Section}; rm Secrets");
        Assert.Equal(["Vat"], (await root.Writer.ReadAsync()).Snapshot.Values.Keys);
        Assert.DoesNotContain(await root.Writer.GetHistoryAsync(), static revision => revision.Kind == ConfigurationRevisionKind.Gap);

        await root.Writer.PurgeHistoryAsync();
        await PlayAsync(root, "set Secrets:Db hunter2");
        Assert.Empty(await root.FindLeaksAsync());

        await root.Ann.SetAclAsync("/config/Secrets", Shared);
        await PlayAsync(root, "rm Secrets; set Secrets:Public hunter3");
        Assert.Contains("/config/Secrets/Public", await root.FindLeaksAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_ACL_on_the_section_alone_is_enough_only_if_the_server_passes_it_on(bool isRootOpen)
    {
        await using ProtectedRoot root = await CreateAsync(WriterKind.Code, isRootOpen ? Acl.Open : Shared);
        await PlayAsync(root, "set Secrets:Db:User sa");

        CommandResult result = await root.Tool.SucceedAsync("acl", "set", "/config/Secrets", "auth::cdrwa");

        Assert.Equal(!inherits, result.Error.Contains("can read 'Secrets:Db:User'", StringComparison.Ordinal));
        Assert.Equal(!inherits && !isRootOpen, (await root.RunAsync("set Secrets:Db:Password hunter1")).IsRefused);
        Assert.Empty(await root.FindLeaksAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_outsider_can_list_and_export_the_tree_after_the_secrets_are_gone(bool isRootOpen)
    {
        await using ProtectedRoot root = await CreateAsync(WriterKind.Code, isRootOpen ? Acl.Open : Shared);
        await PlayAsync(root, $"{Section}; rm Secrets");
        await root.Writer.PurgeHistoryAsync();
        await using var outsider = new TestTool();
        outsider.Variables["COORDINATION_SERVER"] = root.Tool.Variables["COORDINATION_SERVER"];

        await outsider.SucceedAsync("ls", "--recursive", "/");
        await outsider.SucceedAsync("tree", "/");
        await outsider.SucceedAsync("find", "/");
        Assert.Contains("removed configuration key", (await outsider.SucceedAsync("export", "/")).Error, StringComparison.Ordinal);
        Assert.Contains("key-SECRETS", (await root.Tool.SucceedAsync("export", "/")).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"Db":{"Host":"a","Password":"hunter1"}}""", "'Db:Password' has the value")]
    [InlineData("""{"Store":{"Host":"a","Key":"hunter1"}}""", "'Store:Key' has the value")]
    [InlineData("""{"Db":{"Server":"a","Key":"hunter1"}}""", "^$")]
    [InlineData("""{"Db":{"Host":"a","Port":"1"}}""", "^$")]
    public async Task Renaming_a_protected_key_warns(string json, string warning)
    {
        await using ProtectedRoot root = await CreateAsync(WriterKind.Code, Shared);
        await PlayAsync(root, "set Db:Host a; set Db:Key hunter1; protect Db/Key");

        Assert.Matches(warning, (await root.RunAsync($"import {json} --prune")).Message);
    }

    [Fact]
    public async Task A_kept_ACL_does_not_bring_back_a_reader_that_its_section_has_lost()
    {
        await using ProtectedRoot root = await CreateAsync(WriterKind.Code, Acl.Open);
        await PlayAsync(root, "set Db:Host db; set Db:Password old");
        await root.Ann.SetAclAsync("/config/Db/Password", Shared);
        await PlayAsync(root, "rm Db:Password");
        await root.Writer.PurgeHistoryAsync();

        await PlayAsync(root, "protect Db; set Db:Password hunter1");

        Assert.Empty(await root.FindLeaksAsync());
    }

    [Theory]
    [InlineData("|/config|A:S:", "/config|/|A:S:")]
    [InlineData("/config|/|A:S:", "|/config|A:S:")]
    [InlineData("|/config|A:S:", "/config/A|/|S:")]
    [InlineData("|/config|A:S:", "|/config/A|S:")]
    [InlineData("|/config|A:S:", "|/config/A/S|")]
    [InlineData("|/config/A|S:", "|/config|A:S:")]
    [InlineData("/config/A|/|S:", "|/config|A:S:")]
    public async Task A_kept_ACL_applies_through_any_chroot_and_root(string remover, string setter)
    {
        await using ProtectedRoot root = await CreateAsync(WriterKind.Code, Acl.Open);
        await PlayAsync(root, "set A:Vat 1; set A:S:Db old; protect A/S");

        await RunAsync(remover, "rm", "Db");
        CommandResult result = await RunAsync(setter, "set", "New", "hunter1");

        Assert.Empty(await root.FindLeaksAsync());
        Assert.DoesNotContain("ACL", result.Error, StringComparison.Ordinal);
        Assert.Equal("hunter1", (await root.Ann.TryGetAsync("/config/A/S/New"))!.ReadText());
        Assert.DoesNotContain("/key-", (await root.Tool.SucceedAsync("find", "/")).Output, StringComparison.Ordinal);

        // A view is the chroot, the root and the key's section.
        Task<CommandResult> RunAsync(string view, string verb, string key, params string[] value)
        {
            string[] parts = view.Split('|');
            return root.Tool.SucceedAsync(["config", verb, parts[2] + key, .. value, "--root", parts[1], "--server", root.Server + parts[0]]);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_kept_ACLs_end_with_their_root(bool wasRootOpen)
    {
        await using ProtectedRoot root = await CreateAsync(WriterKind.Code, wasRootOpen ? Acl.Open : [.. Acl.Creator, new(Permissions.Read, "ip", "192.0.2.1")]);
        foreach (string key in (string[])["A", "B", "C", "D"])
            await PlayAsync(root, $"set {key} old; protect {key}; rm {key}");
        await root.Writer.PurgeHistoryAsync();
        await root.Tool.SucceedAsync("rm", "--recursive", "/config", "--yes");
        var other = new ConfigurationWriter(root.Outsider, "/config");

        string warning = (await other.SetAsync("A", "1")).Warning ?? "";
        await root.Outsider.SetAclAsync("/config", Acl.Open);
        await other.SetAsync("B", "1");
        await root.Writer.SetAsync("C", "1");
        await root.Writer.SetAsync("E", "old");
        await root.Ann.SetAclAsync("/config/E", Acl.Creator);
        await root.Writer.RemoveAsync("E");
        await other.SetAsync("D", "1");

        // Under a root that passes its ACL on, they were deleted with it.
        Assert.Equal(wasRootOpen || !inherits, warning.Contains("no longer applies", StringComparison.Ordinal));
        Assert.Equal(4, (await other.ReadAsync()).Snapshot.Values.Count);
        Assert.Equal(ErrorCode.NoAuth, (await Assert.ThrowsAsync<CoordinationException>(() => other.SetAsync("E", "1"))).Code);
    }

    [Fact]
    public async Task A_kept_ACL_survives_an_import_that_takes_several_transactions()
    {
        await using ProtectedRoot root = await CreateAsync(WriterKind.Code, Acl.Open);
        var original = new ConfigurationWriter(root.Ann, "/old/config");
        await original.SetAsync("Password", "old");
        await root.Ann.SetAclAsync("/old/config/Password", Acl.Creator);
        await original.RemoveAsync("Password");
        await root.Ann.CreateAsync("/old/a", new byte[200_000]);

        root.Tool.WithInput((await root.Tool.SucceedAsync("export", "/old")).Output);
        await root.Tool.SucceedAsync("import", "-", "--to", "/new");
        await new ConfigurationWriter(root.Ann, "/new/config").SetAsync("Password", "hunter1");

        Assert.Empty(await root.FindLeaksAsync());
    }

    [Theory]
    [InlineData("/config", "A:S:New")]
    [InlineData("/config/A", "S:New")]
    public async Task A_kept_ACL_outlives_an_inner_root_that_a_change_removes(string setter, string key)
    {
        await using ProtectedRoot root = await CreateAsync(WriterKind.Code, Acl.Open);
        await PlayAsync(root, "set A:Vat 1; set A:S:Db old; protect A/S");
        await new ConfigurationWriter(root.Ann, "/config/A").RemoveAsync("S:Db");
        await PlayAsync(root, "rm A:Vat");

        Assert.Empty((await new ConfigurationWriter(root.Ann, setter).SetAsync(key, "hunter1")).Warnings);
        Assert.Empty(await root.FindLeaksAsync());
    }

    [Fact]
    public async Task A_writer_whose_chroot_is_the_removed_section_is_refused()
    {
        await using ProtectedRoot root = await CreateAsync(WriterKind.Code, Acl.Open);
        await PlayAsync(root, $"{Section}; rm Secrets");

        CommandResult result = await root.Tool.RunAsync("config", "set", "Db", "hunter2", "--root", "/", "--server", $"{root.Server}/config/Secrets");

        result.Expect(ExitCodes.Rejected, "Create the chroot");
        Assert.Null(await root.Ann.ExistsAsync("/config/Secrets"));
    }

    [Theory]
    [InlineData("/config", 0)]
    [InlineData("/other", 1)]
    public async Task A_kept_ACL_applies_again_only_after_its_own_deleted_root_is_imported(string source, int openValues)
    {
        await using ProtectedRoot root = await CreateAsync(WriterKind.Code, Acl.Open);
        await PlayAsync(root, $"{Section}; rm Secrets");
        await root.Ann.CreateAsync("/other");
        string export = (await root.Tool.SucceedAsync("export", source)).Output;
        await root.Ann.DeleteRecursiveAsync("/config");

        root.Tool.WithInput(export);
        await root.Tool.SucceedAsync("import", "-", "--to", "/config");
        ConfigurationCommit commit = await root.Writer.SetAsync("Secrets:Db", "hunter2");

        Assert.Equal((openValues, openValues), (commit.Warnings.Count, (await root.FindLeaksAsync()).Count));
    }

    [Fact]
    public async Task A_subsection_that_is_published_on_purpose_accepts_new_keys()
    {
        await using ProtectedRoot root = await CreateAsync(WriterKind.Code, Shared);
        await PlayAsync(root, "set Mail:Public:A 1; set Secrets:Public:A 1; protect Secrets");
        await root.Ann.SetAclAsync("/config/Mail/Public", [.. Acl.Creator, .. Acl.ReadOnly]);
        await root.Ann.SetAclAsync("/config/Secrets/Public", [.. Acl.Creator, .. Acl.ReadOnly]);

        await PlayAsync(root, "set Mail:Public:B 1");
        AssertWarns("can read 'Secrets:Public:B'", await root.RunAsync("set Secrets:Public:B 1"));
    }

    [Fact]
    public async Task A_dry_run_is_refused_like_the_import()
    {
        await using ProtectedRoot root = await CreateAsync(WriterKind.Tool, Shared);
        await PlayAsync(root, $"{Tenant}; protect Tenants/0");

        root.Tool.WithInput(Insertion["import ".Length..]);

        (await root.Tool.RunAsync("config", "import", "-", "--dry-run")).Expect(ExitCodes.Rejected, "another element");
    }

    [Fact]
    public async Task A_dashboard_that_cannot_read_the_whole_root_creates_no_exposed_znode()
    {
        await using ProtectedRoot root = await CreateAsync(WriterKind.Code, Shared);
        await PlayAsync(root, $"{Section}; rm Secrets; set Mail:User a; protect Mail");
        await root.Ann.CreateAsync("/config/Hidden", options: new() { Acl = [new(Permissions.All, "digest", "bob:hash")] });

        AssertWarns("not in the history", await root.PostAsync("save", new { path = "/config/Mail/Password", text = "hunter2" }));
        Assert.True((await root.PostAsync("save", new { path = "/config/Secrets/Db", text = "hunter3" })).IsRefused);

        await root.Ann.DeleteAsync("/config/Hidden");
        Assert.Empty(await root.FindLeaksAsync());
    }

    private static void AssertWarns(string warning, WriteOutcome outcome) =>
        Assert.True(!outcome.IsRefused && outcome.Message.Contains(warning, StringComparison.Ordinal), outcome.ToString());

    /// <summary>Runs steps that must succeed without a warning.</summary>
    private static async Task PlayAsync(ProtectedRoot root, string steps)
    {
        foreach (string step in steps.Split("; "))
        {
            WriteOutcome outcome = await root.RunAsync(step);
            Assert.True(outcome is (false, ""), $"{step}: {outcome}");
        }
    }

    private async Task<ProtectedRoot> CreateAsync(WriterKind writer, IReadOnlyList<Acl> acl)
    {
        var root = new ProtectedRoot(server, clock, writer);
        await root.Ann.CreateAsync("/config", options: new() { Acl = acl });
        await root.Writer.SetAsync("Vat", "19");
        return root;
    }
}
