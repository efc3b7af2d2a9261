using System.Globalization;
using System.Text.RegularExpressions;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>Runs the commands of docs/server/kubernetes-operations.md in Bash, against one installation.</summary>
internal sealed class OperatorShell : IDisposable
{
    private readonly TempDirectory _directory = new("coordination-operator-");
    private readonly Installation _zk;
    private readonly string[] _variables;

    public OperatorShell(ControlPlane plane, Installation zk)
    {
        _zk = zk;
        string programs = Directory.CreateDirectory(_directory.Combine("bin")).FullName;
        Directory.CreateSymbolicLink(_directory.Combine("deploy"), Path.Combine(ControlPlane.Repository, "deploy"));
        File.CreateSymbolicLink(Path.Combine(programs, "helm"), ControlPlane.Find("helm"));

        // The test kubelet has no streaming API, so "kubectl exec" enters the container directly. For the commands that match the
        // pattern in CUT_INPUT or CUT_OUTPUT, it drops the end of that stream without an error, as it can on a slow connection.
        // Absolute paths among the arguments become Windows paths, as in Git Bash, unless MSYS2_ARG_CONV_EXCL prevents that.
        File.WriteAllText(Path.Combine(programs, "kubectl"), $"""
            #!/bin/sh
            [ "$MSYS2_ARG_CONV_EXCL" = '*' ] || for word; do
                case "$word" in /*) word="C:/Program Files/Git$word" ;; esac
                shift
                set -- "$@" "$word"
            done
            [ "$1 $2 $3" = '--namespace {zk.Namespace} exec' ] || exec '{ControlPlane.Find("kubectl")}' "$@"
            shift 2
            if [ "$2" = -i ]; then shift; else exec </dev/null; fi
            pod=$2
            shift 3
            case "$*" in
                $CUT_INPUT) head -c 99 | sh '{zk.Kubelet.ExecScripts}'/"$pod" "$@"; exit ;;
                $CUT_OUTPUT) sh '{zk.Kubelet.ExecScripts}'/"$pod" "$@" | head -c 99; exit ;;
            esac
            exec sh '{zk.Kubelet.ExecScripts}'/"$pod" "$@"
            """);
        if (OperatingSystem.IsLinux())
            File.SetUnixFileMode(Path.Combine(programs, "kubectl"), UnixFileMode.UserRead | UnixFileMode.UserExecute);
        File.WriteAllText(_directory.Combine("kubeconfig"), $$$"""
            contexts: [{name: operator, context: {cluster: test, user: test, namespace: {{{zk.Namespace}}}}}]
            current-context: operator
            """);
        _variables =
        [
            $"HOME={_directory.Path}", $"PATH={programs}:/usr/sbin:/usr/bin:/sbin:/bin",
            $"KUBECONFIG={_directory.Combine("kubeconfig")}:{plane.Kubeconfig}",
        ];
    }

    /// <summary>Returns the shell commands under some headings of the page.</summary>
    public static string CommandsOf(params string[] headings)
    {
        string page = File.ReadAllText(Path.Combine(ControlPlane.Repository, "docs/server/kubernetes-operations.md"));
        return string.Concat(headings.SelectMany(heading =>
        {
            string section = page.Split("\n##").Single(text => text.TrimStart('#').StartsWith($" {heading}\n", StringComparison.Ordinal));
            string[] blocks = section.Split("```sh\n")[1..];
            Assert.NotEmpty(blocks);
            return blocks.Select(static block => block.Split("```")[0]);
        }));
    }

    /// <summary>Returns the path of a file in the working directory.</summary>
    public string PathOf(string name) => _directory.Combine(name);

    /// <summary>Runs commands as if they were pasted into a terminal, where a failed command does not stop the next one.</summary>
    public Task<ProcessResult> TryRunAsync(string commands) => ProcessRunner.RunAsync(
        "/usr/bin/env", ["-i", .. _variables, "bash", "-c", commands],
        new() { WorkingDirectory = _directory.Path, Timeout = 2 * Hang.Limit }, Cancellation);

    /// <summary>Runs commands, requires each to succeed, and returns their standard output.</summary>
    public async Task<string> RunAsync(string commands)
    {
        ProcessResult result = await TryRunAsync($"set -e\n{commands}");
        TestContext.Current.TestOutputHelper?.WriteLine(result.Everything);
        Assert.True(result.ExitCode == 0, result.Everything);
        return result.Output;
    }

    /// <summary>Runs the page's commands for a secured installation, with its namespaces and its forwarded ports.</summary>
    public async Task FollowAsync(string commands)
    {
        commands = commands.Replace("\\\n", "", StringComparison.Ordinal)
            .Replace(" -n default ", $" -n {_zk.ApplicationNamespace} ", StringComparison.Ordinal)
            .Replace("--from-file=ensemble", $"--from-file={_zk.Administrator.PathOf("ensemble")}", StringComparison.Ordinal)
            .Replace(".coordination.svc.", $".{_zk.Namespace}.svc.", StringComparison.Ordinal)
            .Replace(":2888:3888", $":{_zk.Ports["quorum"]}:{_zk.Ports["election"]}", StringComparison.Ordinal);
        commands = Regex.Replace(commands, @"127\.0\.0\.1:(?<port>228|844)(?<id>\d)", Forwarded, RegexOptions.None, Hang.Limit);

        // Consecutive shell commands run in one shell, because they share variables.
        string script = "";
        foreach (string line in commands.Split('\n').Where(static line => !line.Contains("port-forward", StringComparison.Ordinal)))
        {
            if (line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is ["coordination", .. var arguments])
            {
                await RunAsync(script);
                script = "";
                await _zk.Administrator.Tool.SucceedAsync(arguments);
            }
            else
            {
                script += $"{line}\n";
            }
        }

        await RunAsync(script);

        string Forwarded(Match address) => _zk.Administrator.Forwards[
            (int.Parse(address.Groups["id"].Value, CultureInfo.InvariantCulture), address.Groups["port"].Value == "228" ? "client" : "admin")].ConnectionString;
    }

    public void Dispose() => _directory.Dispose();
}
