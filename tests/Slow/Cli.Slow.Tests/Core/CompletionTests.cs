using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Core;

public sealed class CompletionTests
{
    // The script types a command using tab completion, wraps the line in "echo ... | tr a-z A-Z", and waits for the uppercase output.
    private const string Typist = """
        import os, pty, sys
        pid, terminal = pty.fork()
        if pid == 0:
            os.execvp(sys.argv[2], sys.argv[2:])
        def type_and_wait(keys, text):
            os.write(terminal, keys.encode())
            seen = b""
            while text.encode() not in seen:
                chunk = os.read(terminal, 4096)
                os.write(1, chunk)
                seen += chunk
        type_and_wait("", "ready> ")
        type_and_wait(sys.argv[1] + "; PS1=set'up> '\r", "setup> ")
        type_and_wait("coordination conf\timp\t--dry\tsett\t\x01echo \x05| tr a-z A-Z\r", "COORDINATION CONFIG IMPORT --DRY-RUN SETTINGS.JSON")
        os.close(terminal)
        """;

    [Theory]
    [InlineData("bash --norc", "eval \"$(coordination completion bash)\"")]
    [InlineData("zsh --no-rcs", "bindkey -e; autoload compinit; compinit -u -D; eval \"$(coordination completion zsh)\"")]
    public async Task Tab_completes_commands_options_and_files(string shell, string setup)
    {
        Peers.Require(Peer.Kazoo, Peer.Zsh);
        using var directory = new TempDirectory();
        File.CreateSymbolicLink(directory.Combine("coordination"), ToolProgram.Executable);
        await File.WriteAllTextAsync(directory.Combine("settings.json"), "{}");
        var variables = new Dictionary<string, string?>
        {
            ["PATH"] = $"{directory.Path}:{Environment.GetEnvironmentVariable("PATH")}",
            ["HOME"] = directory.Path,
            ["PS1"] = "ready> ",
            ["TERM"] = "xterm",
        };

        ProcessResult result = await ProcessRunner.RunAsync(
            Peers.Python, ["-c", Typist, setup, .. shell.Split(' ')], new() { Environment = variables, WorkingDirectory = directory.Path });

        Assert.True(result.ExitCode == 0, result.Everything);
    }
}
