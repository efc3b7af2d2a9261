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
    [InlineData(CounterLayout.Int64, 41, "20270001", "fails", "--int64")]
    [InlineData(CounterLayout.Int64, -1, "7", "fails", "--int64")]
    [InlineData(CounterLayout.Int32, 0x01354B41, "2027", "gets 842019383", "--int32")]
    public async Task Digits_that_replace_a_counter_are_stored_with_a_warning_whose_advice_repairs_it(
        CounterLayout layout, int old, string digits, string effect, string option)
    {
        IDistributedCounter counter = _tool.Client.CreateCounter("/values/invoice", layout);
        await counter.SetAsync(old);

        CommandResult result = await _tool.SucceedAsync("set", "/values/invoice", digits);

        Assert.Matches($"^warning: /values/invoice held {DigitsOf(old)} .* {effect}\\. .* {option}\\.\n$", result.Error);
        Assert.Equal(digits, (await _tool.SucceedAsync("get", "/values/invoice")).Output);
        Assert.Empty((await _tool.SucceedAsync("set", "/values/invoice", digits, option)).Error);
        Assert.Equal(digits, DigitsOf(await counter.GetAsync()));
    }

    [Fact]
    public async Task Piped_digits_and_a_number_of_another_size_also_cause_the_warning()
    {
        await _tool.SucceedAsync("create", "/n", "41", "--int64");

        (await _tool.RunAsync("set", "/n", "42", "--int32")).Expect(ExitCodes.Success, "held 41 as a binary number of 8 bytes");
        (await _tool.WithInput("43\n").RunAsync("set", "/n")).Expect(ExitCodes.Success, "held 42 as a binary number of 4 bytes");
    }

    [Theory]
    [InlineData("20270001", "20270002")]
    [InlineData("202\n", "203")]
    [InlineData("", "1")]
    [InlineData("\0\0\0\0\0", "1")]
    [InlineData("\0\0\0\0", "none")]
    [InlineData("\0\0\0\0", "MjAyNw== --base64")]
    [InlineData("\0\0\0\0", "842019383 --int32")]
    public async Task Other_replacements_cause_no_warning(string old, string value)
    {
        await _tool.Client.CreateAsync("/n", Encoding.UTF8.GetBytes(old));

        Assert.Empty((await _tool.SucceedAsync(["set", "/n", .. value.Split(' ')])).Error);
    }

    [Fact]
    public async Task A_client_that_may_not_read_the_counter_writes_without_the_warning()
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
