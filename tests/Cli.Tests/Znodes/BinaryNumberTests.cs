using System.Globalization;
using System.Text;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Tests.Znodes;

public sealed class BinaryNumberTests : IAsyncLifetime
{
    private TestTool _tool = null!;

    public async ValueTask InitializeAsync() => _tool = await TestTool.StartAsync();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Theory]
    [InlineData(CounterLayout.Int64, 41, "20270001", "--int64")]
    [InlineData(CounterLayout.Int64, -1, "7", "--int64")]
    [InlineData(CounterLayout.Int64, 41, "1,000.00", "--int64")]
    [InlineData(CounterLayout.Int64, 41, "", "--int64")]
    [InlineData(CounterLayout.Int32, 0x01354B41, "2500", "--int32")]
    [InlineData(CounterLayout.Int32, 0x6B49D2F0, "2500", "--int32")]
    [InlineData(CounterLayout.Int32, -2, "none", "--int32")]
    public async Task Text_over_a_binary_number_is_refused_and_the_named_option_sets_the_number(
        CounterLayout layout, int old, string text, string option)
    {
        IDistributedCounter counter = _tool.Client.CreateCounter("/values/invoice", layout);
        await counter.SetAsync(old);

        (await _tool.RunAsync("set", "/values/invoice", text)).Expect(ExitCodes.Conflict, $"holds {DigitsOf(old)} ").Expect(ExitCodes.Conflict, option);

        Assert.Equal(old, await counter.GetAsync());
        Assert.Empty((await _tool.SucceedAsync("set", "/values/invoice", "2500", option)).Error);
        Assert.Equal(2500, await counter.GetAsync());
    }

    [Fact]
    public async Task Text_from_a_pipe_a_file_or_an_import_and_a_number_of_another_size_are_refused_too()
    {
        await _tool.SucceedAsync("create", "/n", "41", "--int64");
        await File.WriteAllTextAsync(_tool.Directory.Combine("n.txt"), "4\r\n", Encoding.Unicode);
        const string Export = """{"znodes":[{"path":"/m"},{"path":"/n","value":"20270001"}]}""";

        (await _tool.RunAsync("set", "/n", "42", "--int32")).Expect(ExitCodes.Conflict, "--int64");
        (await _tool.WithInput("43\n").RunAsync("set", "/n", "--create")).Expect(ExitCodes.Conflict, "--int64");
        (await _tool.RunAsync("set", "/n", "--file", "n.txt")).Expect(ExitCodes.Conflict, "--int64");
        (await _tool.WithInput(Export).RunAsync("import", "-", "--overwrite")).Expect(ExitCodes.Conflict, "--int64");

        Assert.Null(await _tool.Client.ExistsAsync("/m"));
        await _tool.WithInput(Export).SucceedAsync("import", "-", "--skip-existing");
        Assert.Equal(41, await _tool.Client.CreateCounter("/n").GetAsync());
    }

    [Fact]
    public async Task Binary_input_and_an_exported_number_replace_a_number()
    {
        IDistributedCounter counter = _tool.Client.CreateCounter("/n");
        await counter.SetAsync(41);
        string export = (await _tool.SucceedAsync("export", "/n")).Output;

        _tool.Input = [0, 0, 0, 0, 0, 0, 0, 42];
        await _tool.SucceedAsync("set", "/n");
        Assert.Equal(42, await counter.GetAsync());
        await _tool.WithInput(export).SucceedAsync("import", "-", "--overwrite");
        Assert.Equal(41, await counter.GetAsync());
    }

    /// <summary>Each character of the old value is one byte.</summary>
    [Theory]
    [InlineData("20270001", "20270002")]
    [InlineData("20270001", "20270002 --int64")]
    [InlineData("202\n", "203")]
    [InlineData("true", "0")]
    [InlineData("K\u00c3\u00b6ln\r\n\t", "1")]
    [InlineData("K\u00f6ln", "K\u00f6ln")]
    [InlineData("\u00ff\u00fe5\0\r\0\n\0", "5")]
    [InlineData("\u001b[0m", "plain")]
    [InlineData("", "1")]
    [InlineData("\0\0\0\0\0", "1")]
    [InlineData("\0\0\0\0", "MjAyNw== --base64")]
    [InlineData("\0\0\0\0", "842019383 --int32")]
    public async Task Other_values_are_replaced(string old, string value)
    {
        await _tool.Client.CreateAsync("/n", Encoding.Latin1.GetBytes(old));

        Assert.Empty((await _tool.SucceedAsync(["set", "/n", .. value.Split(' ')])).Error);
    }

    [Fact]
    public async Task A_client_that_may_not_read_the_counter_still_writes()
    {
        await _tool.Client.CreateAsync("/n", new byte[8], new() { Acl = [new(Permissions.Write, "world", "anyone")] });

        CommandResult result = await _tool.SucceedAsync("set", "/n", "20270001", "--json");

        Assert.Equal((1, ""), (result.Json.GetProperty("stat").GetProperty("version").GetInt32(), result.Error));
    }

    [Fact]
    public async Task A_number_can_be_negative_or_piped_and_can_create_its_znode()
    {
        IDistributedCounter counter = _tool.Client.CreateCounter("/values/n");

        await _tool.SucceedAsync("set", "/values/n", "--create", "--int64", "--", "-5");
        Assert.Equal(-5, await counter.GetAsync());
        await _tool.WithInput("\uFEFF 6\r\n").SucceedAsync("set", "/values/n", "--int64");
        Assert.Equal(6, await counter.GetAsync());
    }

    [Theory]
    [InlineData("set /n 1,000 --int64", "whole number")]
    [InlineData("set /n 2147483648 --int32", "to 2147483647")]
    [InlineData("set /n 1 --int32 --int64", "cannot be combined")]
    [InlineData("set /n 1 --base64 --int64", "cannot be combined")]
    [InlineData("create /n --int64", "whole number")]
    public async Task An_invalid_number_is_refused(string line, string message) =>
        (await _tool.RunAsync(line.Split(' '))).Expect(ExitCodes.Usage, message);

    private static string DigitsOf(long number) => number.ToString(CultureInfo.InvariantCulture);
}
