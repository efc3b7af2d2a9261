using System.Text;
using Coordination.Client;

namespace Coordination.Cli.Tests.Core;

public sealed class TextEncodingTests : IAsyncLifetime
{
    private static readonly Encoding Polish = CodePagesEncodingProvider.Instance.GetEncoding(1250)!;

    private TestTool _tool = null!;

    public async ValueTask InitializeAsync() => _tool = await TestTool.StartAsync();

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    [Theory]
    [InlineData("config import in.txt", "{ // Łódź\n\n\"City\": \"Łódź\" }")]
    [InlineData("config import in.txt", "{\r\n\r\n\"Łódź\": 1 }")]
    [InlineData("config set City --file in.txt", "a\nb\n# Łódź")]
    [InlineData("config set Cities --section --file in.txt", "[\n\n\"Łódź\"]")]
    [InlineData("import in.txt", "{\"znodes\":[\n\n{\"path\":\"/city\",\"value\":\"Łódź\"}]}")]
    [InlineData("create /city --text --file in.txt", "a\nb\nŁódź")]
    [InlineData("shell --file in.txt", "# Łódź\r\ncreate /first\r\ncreate /city Łódź")]
    [InlineData("shell", "# Łódź\n\ncreate /city Łódź")]
    public async Task A_value_in_a_code_page_is_refused_with_its_line_also_after_a_UTF8_mark(string command, string text)
    {
        foreach (byte[] mark in (byte[][])[[], Encoding.UTF8.GetPreamble()])
        {
            await SaveAsync([.. mark, .. Polish.GetBytes(text)]);

            (await _tool.RunAsync(command.Split(' '))).Expect(ExitCodes.Usage, "line 3").Expect(ExitCodes.Usage, "Save it as UTF-8");

            Assert.Equal(["zookeeper"], (await _tool.Client.GetChildrenAsync("/")).Names);
        }
    }

    [Theory]
    [InlineData("config import in.txt", "{ /* Łódź */ \"City\": \"Lodz\" } // Łódź", "/config/City")]
    [InlineData("import in.txt", "// Łódź\n{\"znodes\":[{\"path\":\"/city\",\"value\":\"Lodz\"}]}", "/city")]
    [InlineData("shell --file in.txt", " # Łódź\ncreate /city Lodz", "/city")]
    [InlineData("shell", "# Łódź\ncreate /city Lodz", "/city")]
    public async Task A_comment_in_a_code_page_passes(string command, string text, string path)
    {
        await SaveAsync(Polish.GetBytes(text));

        await _tool.SucceedAsync(command.Split(' '));

        Assert.Equal("Lodz", (await _tool.Client.TryGetAsync(path))!.ReadText());
    }

    [Fact]
    public async Task A_stored_comment_in_a_code_page_has_replacement_characters()
    {
        await SaveAsync(Polish.GetBytes("{ /* Łodz */ \"City\": \"Lodz\" }"));

        await _tool.SucceedAsync("config", "import", "in.txt", "--layout", "json");

        Assert.Contains("/* \ufffdodz */", (await _tool.Client.TryGetAsync("/config"))!.ReadText(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("config import in.txt", "{\"City\": \"Lodz\"}")]
    [InlineData("create /city --text --file in.txt", "Lodz")]
    [InlineData("shell", "create /city Lodz")]
    public async Task UTF16_needs_its_byte_order_mark(string command, string text)
    {
        await SaveAsync(Encoding.Unicode.GetBytes(text));
        (await _tool.RunAsync(command.Split(' '))).Expect(ExitCodes.Usage, "Save it as UTF-8");

        await SaveAsync(Encoding.Unicode.GetBytes($"\ufeff{text}"));
        await _tool.SucceedAsync(command.Split(' '));
    }

    [Fact]
    public async Task Truncated_UTF16_is_refused()
    {
        await SaveAsync(Encoding.Unicode.GetBytes("\ufeffLodz")[..^1]);

        (await _tool.RunAsync("config", "set", "City", "--file", "in.txt")).Expect(ExitCodes.Usage, "line 1");
    }

    [Theory]
    [InlineData("create /city")]
    [InlineData("config set City")]
    public async Task An_argument_whose_bytes_the_runtime_has_replaced_is_refused(string command) =>
        (await _tool.RunAsync([.. command.Split(' '), "\ufffdd\ufffd"])).Expect(ExitCodes.Usage, "--file");

    [Fact]
    public async Task A_replacement_character_that_a_file_holds_as_UTF8_is_imported()
    {
        await _tool.WithInput("{\"znodes\":[{\"path\":\"/a\",\"value\":\"\ufffd\"}]}").SucceedAsync("import", "-");

        Assert.Equal("\ufffd", (await _tool.Client.TryGetAsync("/a"))!.ReadText());
    }

    private Task SaveAsync(byte[] bytes) => File.WriteAllBytesAsync(_tool.Directory.Combine("in.txt"), _tool.Input = bytes);
}
