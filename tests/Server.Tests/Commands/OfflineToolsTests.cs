using System.CommandLine;
using System.Text.Json;
using Coordination.Server.Commands;
using Coordination.Server.Tests.Storage;
using Coordination.Testing;

namespace Coordination.Server.Tests.Commands;

public sealed class OfflineToolsTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Verify_checks_every_file_and_rebuilds_the_tree()
    {
        Result result = await RunAsync("restarted", "verify");
        Assert.Equal(ExitCode.Stopped, result.Code);
        Assert.Equal(6, result.Lines.Count(line => line.Contains(" state whole ", StringComparison.Ordinal)));
        Assert.Contains("start state possible", result.Lines[^1], StringComparison.Ordinal);
        Assert.Contains("lastZxid 0x3b replayed 22 znodes 47 sessions 0", result.Lines[^1], StringComparison.Ordinal);
        Assert.Contains("digestsChecked 22 digestMismatches 0", result.Lines[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Verify_reports_a_torn_log_without_changing_it()
    {
        Result result = await RunAsync("plain", "verify", log => log.AsSpan(0, 1100).ToArray());
        Assert.Equal(ExitCode.Stopped, result.Code);
        Assert.Contains("state \"torn: a start cuts it\"", result.Lines[1], StringComparison.Ordinal);
        Assert.Contains("start state possible", result.Lines[2], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Verify_reports_a_corrupt_end_of_record_marker_as_damage_that_startup_repairs()
    {
        Result result = await RunAsync("plain", "verify", static log =>
        {
            log[Golden.Records(log)[^1] - 1] = 0x43;
            return log;
        });
        Assert.Equal(ExitCode.DataRefused, result.Code);
        Assert.Contains("state \"an end marker has changed: a start writes it again\" transactions 15", result.Lines[1], StringComparison.Ordinal);
        Assert.Contains("start state possible", result.Lines[2], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Verify_reports_a_damaged_log_with_the_offset_and_advice()
    {
        Result result = await RunAsync("plain", "verify", Damaged);
        Assert.Equal(ExitCode.DataRefused, result.Code);

        // A value with backslashes is quoted and escaped.
        string file = OperatingSystem.IsWindows() ? @"version-2\\log.1""" : "version-2/log.1";
        Assert.Contains($"{file} state damaged offset 512 reason", result.Lines[1], StringComparison.Ordinal);
        Assert.Contains("Restore the file from a backup", result.Lines[2], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Dump_of_a_damaged_log_shows_the_transactions_before_the_damage()
    {
        Result result = await RunAsync("plain", "dump", Damaged, file: "version-2/log.1");
        Assert.Equal(ExitCode.DataRefused, result.Code);
        Assert.Equal(5, result.Lines.Length);
        Assert.Contains("damaged at offset 512", result.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Dump_lists_the_snapshot_and_transactions_in_recovery_order()
    {
        Result result = await RunAsync("plain", "dump");
        Assert.Equal(ExitCode.Stopped, result.Code);
        Assert.StartsWith("snapshot file ", result.Lines[0], StringComparison.Ordinal);
        Assert.Equal(4, result.Lines.Count(line => line.StartsWith("znode path ", StringComparison.Ordinal)));
        Assert.Equal(15, result.Lines.Count(line => line.StartsWith("transaction zxid ", StringComparison.Ordinal)));
        Assert.Contains("type create path /a ephemeral 0 parentCversion 1 acl world:anyone:crwda bytes 5 data \"hello\"", string.Join('\n', result.Lines), StringComparison.Ordinal);
        Assert.Equal(4, result.Lines.Count(line => line.StartsWith("part zxid 0xd ", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("verify", null)]
    [InlineData("dump", null)]
    [InlineData("dump", "version-2/log.26")]
    [InlineData("dump", "version-2/snapshot.25")]
    [InlineData("verify", "version-2/snapshot.25")]
    public async Task Json_option_prints_one_object_per_line_and_each_has_a_kind_property(string command, string? file)
    {
        Result result = await RunAsync("restarted", command, file: file, option: "--json");
        Assert.Equal(ExitCode.Stopped, result.Code);
        Assert.All(result.Lines, static line => Assert.True(JsonDocument.Parse(line).RootElement.GetProperty("kind").GetString()!.Length > 0));
    }

    [Fact]
    public async Task Verify_and_dump_exit_with_the_configuration_error_code_if_the_path_holds_no_server_data()
    {
        Assert.Equal(ExitCode.Configuration, (await RunAsync("plain", "verify", file: "none")).Code);
        Assert.Equal(ExitCode.Configuration, (await RunAsync("plain", "dump", file: "README")).Code);
    }

    private static byte[] Damaged(byte[] log)
    {
        log[600] ^= 0xff;
        return log;
    }

    private async Task<Result> RunAsync(
        string golden, string command, Func<byte[], byte[]>? change = null, string? file = null, string? option = null)
    {
        _directory.CopyFrom(Golden.Source(golden));
        string log = _directory.Combine("version-2/log.1");
        if (change is not null)
            await File.WriteAllBytesAsync(log, change(await File.ReadAllBytesAsync(log)));
        Dictionary<string, byte[]> before = Content();
        StringWriter output = new();
        StringWriter errors = new();
        string[] arguments = [command, file is null ? _directory.Path : _directory.Combine(file), .. option is null ? Array.Empty<string>() : [option]];
        int code = await ServerCommandLine.Build([]).Parse(arguments).InvokeAsync(
            new InvocationConfiguration { Output = output, Error = errors }, TestContext.Current.CancellationToken);
        Assert.Equal(before, Content());
        return new Result(code, output.ToString().Split(Environment.NewLine, StringSplitOptions.RemoveEmptyEntries), errors.ToString());
    }

    private Dictionary<string, byte[]> Content() => Directory.EnumerateFiles(_directory.Path, "*", SearchOption.AllDirectories)
        .ToDictionary(static path => path, File.ReadAllBytes, StringComparer.Ordinal);

    private sealed record Result(int Code, string[] Lines, string Errors);
}
