using System.Runtime.Versioning;
using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Core;

/// <summary>Runs the tool as a process that file modes apply to, as they do to the user of the Docker image.</summary>
[SupportedOSPlatform("linux")]
[Trait("Category", "Gate")]
public sealed class DeniedAccessTests : IAsyncDisposable
{
    private const UnixFileMode ReadOnly = UnixFileMode.UserRead | UnixFileMode.UserExecute;
    private const UnixFileMode Writable = ReadOnly | UnixFileMode.UserWrite;

    private readonly TestTool _tool = new();
    private readonly List<string> _restricted = [];

    public DeniedAccessTests() => Assert.SkipUnless(OperatingSystem.IsLinux(), "The tests need Unix modes and setpriv.");

    [Theory]
    [InlineData("restore folder/monday.snapshot --data-dir data", ExitCodes.Usage)]
    [InlineData("restore folder --data-dir data", ExitCodes.Usage)]
    [InlineData("verify folder/data", ExitCodes.Usage)]
    [InlineData("verify folder", ExitCodes.Usage)]
    [InlineData("backup folder/daily/monday.snapshot --admin 127.0.0.1:PORT", ExitCodes.Usage)]
    [InlineData("context add lab --server 127.0.0.1:PORT --tls-ca folder/ca.pem", ExitCodes.Usage)]
    [InlineData("context show lab", ExitCodes.NotFound)]
    [InlineData("cert renew admin --server 127.0.0.1:PORT --directory folder", ExitCodes.Usage)]
    [InlineData("authority start --admin 127.0.0.1:PORT --directory folder", ExitCodes.Usage)]
    public async Task A_path_is_missing_only_if_its_folder_can_be_searched(string line, int missingCode)
    {
        string[] arguments = line.Replace("PORT", $"{LoopbackPort.Free()}", StringComparison.Ordinal).Split(' ');
        string folder = Directory.CreateDirectory(_tool.Directory.Combine("folder")).FullName;
        Dictionary<string, string?> variables = [];
        if (arguments is ["context", "show", ..])
            variables["COORDINATION_CONFIG_DIR"] = folder;
        Expect(await RunAsync(arguments, variables), missingCode, "does not exist");

        Restrict(folder, UnixFileMode.None);
        ProcessResult denied = await RunAsync(arguments, variables);

        Expect(denied, ExitCodes.Usage, "is denied", "Run the command as a user");
        Assert.DoesNotContain("does not exist", denied.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_command_is_missing_only_if_its_folder_can_be_searched_or_is_on_the_PATH()
    {
        string folder = Directory.CreateDirectory(_tool.Directory.Combine("closed")).FullName;
        string[] arguments = ["lock", "a", "--server", $"127.0.0.1:{LoopbackPort.Free()}", "--"];
        Expect(await RunAsync([.. arguments, "closed/job"], []), 127, "was not found");

        Restrict(folder, UnixFileMode.None);

        Expect(await RunAsync([.. arguments, "closed/job"], []), 126, "Permission denied");
        Dictionary<string, string?> variables = new() { ["PATH"] = $"{folder}:{Environment.GetEnvironmentVariable("PATH")}" };
        Expect(await RunAsync([.. arguments, "no-such-job"], variables), 127, "was not found on the PATH");
    }

    [Fact]
    public async Task The_images_server_does_not_start_without_a_configuration_that_it_may_not_read()
    {
        string folder = Directory.CreateDirectory(_tool.Directory.Combine("conf")).FullName;
        Restrict(folder, UnixFileMode.None);
        string[] arguments = [.. Unprivileged([])[..^1], .. ServerProgram.Command];
        ProcessOptions options = OptionsWith(new(StringComparer.Ordinal)
        {
            ["ZOO_CONF_DIR"] = folder,
            ["ZOO_DATA_DIR"] = _tool.Directory.Combine("data"),
            ["ZOO_CFG_EXTRA"] = $"clientPortAddress=127.0.0.1 clientPort={LoopbackPort.Free()} admin.enableServer=false",
        });

        Expect(await ProcessRunner.RunAsync("setpriv", arguments, options, Cancellation), ExitCodes.Usage, "zoo.cfg is denied");
    }

    [Fact]
    public async Task Contexts_that_may_not_be_listed_are_not_reported_as_none()
    {
        string folder = Directory.CreateDirectory(_tool.Directory.Combine("settings")).FullName;
        Restrict(folder, UnixFileMode.None);

        Expect(await RunAsync(["context", "list"], new(StringComparer.Ordinal) { ["COORDINATION_CONFIG_DIR"] = folder }), ExitCodes.Usage, "is denied");
    }

    [Fact]
    public async Task An_unreadable_backup_is_reported_with_the_remedy()
    {
        string file = _tool.Directory.Combine("monday.snapshot");
        await File.WriteAllTextAsync(file, "backup", Cancellation);
        Restrict(file, UnixFileMode.None);

        Expect(await RunAsync(["restore", file, "--data-dir", "data"], []), ExitCodes.DiskFailed, "denied", "Run the command as a user");
    }

    [Fact]
    public async Task A_log_volume_of_another_user_is_reported_with_the_remedy()
    {
        string volume = Directory.CreateDirectory(_tool.Directory.Combine("datalog")).FullName;
        Restrict(volume, ReadOnly);

        ProcessResult result = await RunAsync(["serve", "--port", "0", $"-DdataLogDir={volume}"], []);

        Expect(result, ExitCodes.DiskFailed, volume, "chown", "1654", "docs/server/deploying.md");
    }

    [Fact]
    public async Task A_member_from_init_needs_its_folder_writable_and_then_passes_the_health_check_of_the_Docker_page()
    {
        string[] ports = [.. Enumerable.Range(0, 4).Select(static _ => $"{LoopbackPort.Free()}")];
        await _tool.SucceedAsync(
            "init", "--members", "1", "--client-port", ports[0], "--quorum-port", ports[1], "--election-port", ports[2], "--admin-port", ports[3]);
        string folder = _tool.Directory.Combine("ensemble/member-1");
        string[] serve = ["serve", Path.Combine(folder, "zoo.cfg")];
        Restrict(folder, ReadOnly);

        Expect(await RunAsync(serve, []), ExitCodes.DiskFailed, $"Make the folder '{folder}' writable", "mount the whole folder");

        File.SetUnixFileMode(folder, Writable);
        await using RunningProcess server = RunningProcess.Start("setpriv", Unprivileged(serve), OptionsWith([]));
        string page = await File.ReadAllTextAsync(RepositoryRoot.Combine("docs", "server", "deploying.md"), Cancellation);
        foreach (string[] variable in page.Split(' ', '\n').Select(static word => word.Split('=')).Where(IsToolVariable))
        {
            _tool.Variables[variable[0]] = variable[1].Replace("/conf", folder, StringComparison.Ordinal)
                .Replace("zk1.example:2281", $"127.0.0.1:{ports[0]}", StringComparison.Ordinal);
        }

        Assert.Contains("COORDINATION_SERVER", _tool.Variables.Keys);
        await Eventually.HoldsAsync(async () => (await _tool.RunAsync("status")).ExitCode == ExitCodes.Success, () => server.Output + server.Error);

        static bool IsToolVariable(string[] parts) => parts is [var name, _] && name.StartsWith("COORDINATION_", StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (string path in _restricted)
            File.SetUnixFileMode(path, Writable);
        await _tool.DisposeAsync();
    }

    /// <summary>Root loses the capabilities that override modes. Unlike another user, it can still read the programs in any checkout.</summary>
    private static string[] Unprivileged(string[] arguments) =>
    [
        .. Environment.IsPrivilegedProcess ? (string[])["--bounding-set=-dac_override,-dac_read_search", "--inh-caps=-all"] : [],
        ToolProgram.Executable, .. arguments,
    ];

    private static void Expect(ProcessResult result, int exitCode, params string[] texts) => Assert.True(
        result.ExitCode == exitCode && Array.TrueForAll(texts, text => result.Error.Contains(text, StringComparison.Ordinal)), result.Everything);

    private Task<ProcessResult> RunAsync(string[] arguments, Dictionary<string, string?> variables) =>
        ProcessRunner.RunAsync("setpriv", Unprivileged(arguments), OptionsWith(variables), Cancellation);

    private ProcessOptions OptionsWith(Dictionary<string, string?> variables) => new()
    {
        WorkingDirectory = _tool.Directory.Path,
        Environment = new Dictionary<string, string?>(variables, StringComparer.Ordinal) { ["HOME"] = _tool.Variables["HOME"] },
    };

    private void Restrict(string path, UnixFileMode mode)
    {
        _restricted.Add(path);
        File.SetUnixFileMode(path, mode);
    }
}
