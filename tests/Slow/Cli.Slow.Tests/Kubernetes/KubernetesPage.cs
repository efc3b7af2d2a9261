using System.Runtime.InteropServices;
using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>Runs the commands of docs/server/kubernetes.md in Bash, in the administrator's folder.</summary>
internal sealed class KubernetesPage(ControlPlane plane, Installation zk)
{
    // The functions replace fixed ports with free ones. port-forward needs a real kubelet, so it only records which stand-in serves each
    // local port. The ensemble's namespace is selected, as it is after any procedure of docs/server/kubernetes-operations.md.
    private const string Prelude = """
        set -euo pipefail
        kubectl config set-context --current --namespace=coordination >/dev/null
        kubectl() {
            case "$*" in
                port-forward*) for pair in "${@:5}"; do echo "s/127.0.0.1:${pair%:*}\b/${forwards[$3/$4:${pair#*:}]}/g" >>ports.sed; done ;;
                *) command kubectl "$@" ;;
            esac
        }
        helm() { command helm "$@" "${free_ports[@]}"; }
        coordination() {
            wait
            if [ -f ports.sed ]; then
                if [ -f ensemble/context.json ]; then sed -i -f ports.sed ensemble/context.json; fi
                mapfile -t words < <(printf '%s\n' "$@" | sed -f ports.sed)
                set -- "${words[@]}"
                if { echo "$*"; cat ensemble/context.json 2>/dev/null || true; } | grep -E '127.0.0.1:[0-9]{4}\b'; then echo 'A port is not forwarded.'; exit 1; fi
            fi
            "$tool" "$@"
        }
        """;

    /// <summary>Returns the content of each <c>sh</c> block between a heading and the next one.</summary>
    public static string[] BlocksOf(string heading)
    {
        string page = File.ReadAllText(Path.Combine(ControlPlane.Repository, "docs/server/kubernetes.md"));
        string section = page.Split($"# {heading}\n")[1].Split("\n##")[0];
        return [.. section.Split("```sh\n").Skip(1).Select(static block => block.Split("```")[0])];
    }

    public Task<string> FollowAsync(string heading) => RunAsync(string.Concat(BlocksOf(heading)));

    public async Task<string> RunAsync(string commands)
    {
        Administrator admin = zk.Administrator;
        if (!Path.Exists(admin.PathOf("deploy")))
        {
            Directory.CreateSymbolicLink(admin.PathOf("deploy"), Path.Combine(ControlPlane.Repository, "deploy"));
            await File.WriteAllTextAsync(admin.PathOf("kubeconfig"), (await plane.RunAsync("kubectl", ["config", "view", "--flatten"])).Output);
        }

        IEnumerable<string> forwards = admin.Forwards.Select(forward =>
            $"[{zk.Namespace}/{Installation.Name}-{forward.Key.Id}:{(forward.Key.Port == "client" ? 2181 : 8080)}]={forward.Value.ConnectionString}");
        string script = $"declare -A forwards=({string.Join(' ', forwards)})\nfree_ports=({string.Join(' ', zk.Values(3))})\n{Prelude}\n{commands}";
        ProcessResult result = await ProcessRunner.RunAsync(
            "/usr/bin/env",
            [
                "-i", $"HOME={admin.PathOf("home")}", $"KUBECONFIG={admin.PathOf("kubeconfig")}",
                $"PATH={Environment.GetEnvironmentVariable("PATH")}:{Path.Combine(ControlPlane.Repository, "artifacts/tools/bin")}",
                $"DOTNET_ROOT={Path.GetFullPath("../../..", RuntimeEnvironment.GetRuntimeDirectory())}", $"tool={ToolProgram.Executable}",
                "bash", "--norc", "-c", script,
            ],
            new() { WorkingDirectory = admin.Tool.Directory.Path }, Cancellation);
        TestContext.Current.TestOutputHelper?.WriteLine($"{commands}{result.Everything}");
        Assert.True(result.ExitCode == 0, $"{commands}{result.Everything}");
        return result.Output + result.Error;
    }
}
