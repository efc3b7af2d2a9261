using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Tests.Settings;

public sealed class ConfigSectionTests : IAsyncLifetime
{
    private const string Repeats = "repeats the section's name";
    private const string Stored = """{"Sales": {"Countries": ["NL", "BE", "IT"], "CountriesUrl": "u"}}""";

    private TestTool _tool = null!;

    public async ValueTask InitializeAsync() => _tool = await TestTool.StartAsync();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Theory]
    [InlineData("--layout keys")]
    [InlineData("--layout json")]
    [InlineData("--layout spring")]
    public async Task A_list_replaces_the_stored_elements_and_a_single_value_in_one_revision(string layout)
    {
        await ImportAsync(layout);
        (await RunAsync($"""set Sales:Countries ["DE","FR"] {layout} --allow-mixed-shape""")).Expect(ExitCodes.Success, "--section");
        Assert.Equal("""["DE","FR"]""", (await RunAsync($"get Sales:Countries {layout}")).Output);

        (await RunAsync($"""set sales:countries ["DE","FR"] --section {layout}""")).Expect(ExitCodes.Success, "revision 3");
        Assert.Equal(["Sales:Countries:0=DE", "Sales:Countries:1=FR", "Sales:CountriesUrl=u"], (await RunAsync($"get {layout}")).Lines);

        (await RunAsync($"set Sales:Countries --section [] {layout}")).Expect(ExitCodes.Success);
        Assert.Equal(["Sales:Countries=", "Sales:CountriesUrl=u"], (await RunAsync($"get {layout}")).Lines);

        _tool.WithInput("\ufeff[{\"Code\": \"AT\"},] // A comment\r\n");
        (await RunAsync($"set Sales:Countries --section --file - {layout}")).Expect(ExitCodes.Success);
        Assert.Equal(["Sales:Countries:0:Code=AT", "Sales:CountriesUrl=u"], (await RunAsync($"get {layout}")).Lines);
    }

    [Theory]
    [InlineData("""{"Vat":21}""", "Sales:Vat=21")]
    [InlineData("""["DE"]""", "Sales:0=DE")]
    [InlineData("{}", "Sales")]
    public async Task Removing_keys_other_than_the_elements_of_a_replaced_list_needs_confirmation(string json, string result)
    {
        await ImportAsync();

        (await RunAsync($"set Sales {json} --section")).Expect(ExitCodes.Declined, "Remove 4 keys");
        (await RunAsync($"set Sales {json} --section --yes")).Expect(ExitCodes.Success, "revision 2");

        Assert.Equal([result], (await RunAsync("get")).Lines);
    }

    [Theory]
    [InlineData("Sales [hunter2,FR]", "shell")]
    [InlineData("Sales '[\"hunter2\"]'", "shell")]
    [InlineData("Sales [1],\"Other\":\"hunter2\"", "not valid JSON")]
    [InlineData("Sales \"hunter2\"", "list or object")]
    [InlineData("Sales {\"a\":\"hunter2\",\"A\":2}", "duplicate key")]
    [InlineData("Sales ", "is empty")]
    [InlineData("Sales --null", "--section cannot")]
    [InlineData("Sales: [1]", "ends with ':'")]
    public async Task Input_that_is_no_section_is_refused_without_being_printed(string arguments, string cause)
    {
        CommandResult result = await RunAsync($"set {arguments} --section");

        Assert.DoesNotContain("hunter2", result.Expect(ExitCodes.Usage, cause).Error, StringComparison.Ordinal);
        Assert.Null(await _tool.Client.ExistsAsync("/config"));
    }

    [Theory]
    [InlineData("New {\"a\":1}", true)]
    [InlineData("sales:countries [DE,FR]", true)]
    [InlineData("Host [::1]", false)]
    [InlineData("Template {Level}{Message}", false)]
    [InlineData("Vat 21", false)]
    public async Task The_option_is_suggested_only_for_a_value_that_looks_like_a_section(string arguments, bool isSuggested)
    {
        await ImportAsync();

        CommandResult result = await RunAsync($"set {arguments}");

        result.Expect(arguments.StartsWith("sales", StringComparison.Ordinal) ? ExitCodes.Rejected : ExitCodes.Success);
        Assert.Equal(isSuggested, result.Error.Contains("--section", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_section_with_the_wrong_separator_causes_a_warning()
    {
        await ImportAsync();

        (await RunAsync("set Sales__Countries [1] --section")).Expect(ExitCodes.Success, "Only ':' separates sections.");
    }

    [Fact]
    public async Task A_sections_own_export_warns_before_the_confirmation_and_is_stored_as_given()
    {
        await RunAsync("set Mail:Port 25");
        string export = (await RunAsync("get Mail --json")).Output;

        _tool.WithInput(export);
        (await RunAsync("set Mail --section --file -")).Expect(ExitCodes.Declined, Repeats);
        _tool.WithInput(export);
        (await RunAsync("set Mail --section --file - --yes")).Expect(ExitCodes.Success, Repeats);

        Assert.Equal(["Mail:Mail:Port=25"], (await RunAsync("get")).Lines);
    }

    [Theory]
    [InlineData("Mail", "Mail:mail:Port Mail:Mail:Host", true)]
    [InlineData("Mail:Smtp", "Mail:Smtp:Mail:Smtp:Port", true)]
    [InlineData("Mail:Smtp", "Mail:Smtp:Smtp:Port", true)]
    [InlineData("Mail", "Mail:Mail:Port Mail:Host", false)]
    [InlineData("Mail", "Mail:Mailbox:Port", false)]
    [InlineData("Mail", "Mail", false)]
    [InlineData("Mail", "", false)]
    [InlineData("Matrix:0", "Matrix:0:0:0 Matrix:0:0:1", false)]
    public async Task The_writer_warns_only_if_every_key_repeats_the_sections_name(string section, string keys, bool warns)
    {
        var writer = new ConfigurationWriter(_tool.Client, "/config");
        await writer.SetAsync("Mail", "a value that the new shape replaces");
        Dictionary<string, string?> values = keys.Split(' ', StringSplitOptions.RemoveEmptyEntries).ToDictionary(static key => key, static string? (_) => "1");

        ConfigurationCommit commit = await writer.CommitAsync((await writer.ReadAsync()).PlanSetSection(section, values).ReplaceShape());

        Assert.Equal(warns, commit.Warning?.Contains(Repeats, StringComparison.Ordinal) == true);
    }

    [Fact]
    public async Task Numbered_keys_that_are_no_list_are_not_removed_without_confirmation()
    {
        await RunAsync("set Tenants:1001:Db a");

        (await RunAsync("set Tenants [1] --section")).Expect(ExitCodes.Declined, "Remove 1 key");
    }

    [Theory]
    [InlineData("Sales", """Sales {"a":1,"https://x/":"secret"}""", "stored outside")]
    [InlineData("Sales", """Sales:New {"https://x/":"secret"}""", "stored outside")]
    [InlineData("Sales", "Sales {}", null)]
    [InlineData("Sales/CountriesUrl", """Sales {"CountriesUrl":null}""", null)]
    [InlineData("Sales/Countries/0", """Sales:Countries ["DE","NL"]""", "another element")]
    [InlineData("Sales/Countries", """Sales:Countries ["DE","NL"]""", null)]
    [InlineData("Sales/CountriesUrl", """Sales {"CountriesUrl":"v","https://x/":1}""", null)]
    [InlineData("Sales", """Sales {"Countries":[1,2,3,4],"Empty":null}""", null)]
    public async Task A_section_is_refused_only_if_a_value_could_leave_its_acl(string restricted, string arguments, string? cause)
    {
        await ImportAsync();
        await _tool.Client.SetAclAsync($"/config/{restricted}", [new(Permissions.All, "ip", "127.0.0.1")]);

        for (int run = 0; run < 2; run++)
            (await RunAsync($"set {arguments} --section --yes")).Expect(cause is null ? ExitCodes.Success : ExitCodes.Conflict, cause ?? "");
    }

    private Task<CommandResult> ImportAsync(string layout = "--layout keys") =>
        _tool.WithInput(Stored).SucceedAsync(["config", "import", "-", .. layout.Split(' ')]);

    private Task<CommandResult> RunAsync(string command) => _tool.RunAsync(["config", .. command.Split(' ')]);
}
