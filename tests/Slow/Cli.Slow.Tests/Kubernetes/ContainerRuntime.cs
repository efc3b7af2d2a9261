using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>
/// Starts a container as a process in a private mount namespace, with its own root directory, host name and user. The entry point and
/// environment variables come from <c>deploy/Dockerfile</c>. The programs come from this build, or from the release that the image's
/// tag names. The image <c>busybox</c> has the static BusyBox, and <see cref="ApplicationImage"/> has tests/Slow/ProductionApp.
/// </summary>
internal sealed class ContainerRuntime(string directory)
{
    public const string ApplicationImage = "production-app";

    // Each step uses exec, so signals reach the container's program.
    private const string Enter = """
        set -e
        root=$1 user=$2
        hostname "$3"
        shift 3
        while [ "$1" != -- ]; do
            if [ -d "$1" ]; then mkdir -p "$root$2"; else mkdir -p "$root${2%/*}"; touch "$root$2"; fi
            mount --no-mtab --options "$3" "$1" "$root$2"
            shift 3
        done
        shift
        exec chroot --userspec="$user" "$root" /usr/bin/env -i "$@"
        """;

    // All pods share this machine's network. This library makes a pod listen on, and connect from, its own address.
    private const string PodNetwork = """
        #include <arpa/inet.h>
        #include <stdlib.h>
        #include <sys/syscall.h>
        #include <unistd.h>

        int bind(int socket, const struct sockaddr *address, socklen_t length) {
            in_addr_t pod = inet_addr(getenv("TEST_POD_ADDRESS"));
            if (address->sa_family == AF_INET) {
                struct sockaddr_in own = *(const struct sockaddr_in *)address;
                if (own.sin_addr.s_addr == INADDR_ANY) own.sin_addr.s_addr = pod;
                return syscall(SYS_bind, socket, &own, length);
            }
            if (address->sa_family == AF_INET6) {
                struct sockaddr_in6 own = *(const struct sockaddr_in6 *)address;
                if (IN6_IS_ADDR_UNSPECIFIED(&own.sin6_addr)) own.sin6_addr.s6_addr16[5] = 0xffff, own.sin6_addr.s6_addr32[3] = pod;
                return syscall(SYS_bind, socket, &own, length);
            }
            return syscall(SYS_bind, socket, address, length);
        }

        int connect(int socket, const struct sockaddr *address, socklen_t length) {
            struct sockaddr_storage any = { .ss_family = address->sa_family };
            if (any.ss_family == AF_INET || any.ss_family == AF_INET6) bind(socket, (const struct sockaddr *)&any, length);
            return syscall(SYS_connect, socket, address, length);
        }
        """;

    private static readonly string Dockerfile = File.ReadAllText(Path.Combine(ControlPlane.Repository, "deploy/Dockerfile"));
    private static readonly string Dotnet = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../.."));

    private readonly string _library = Path.Combine(directory, "pod-network.so");

    /// <inheritdoc cref="Kubelet.ExecScripts"/>
    public string ExecScripts { get; } = Directory.CreateDirectory(Path.Combine(directory, "exec")).FullName;

    /// <summary>The image's environment variables. <c>PATH</c> contains only the image's own programs, so no shell is available.</summary>
    public static Dictionary<string, string> Variables(string address) =>
        new(Find(@"(?<key>ZOO_\w+)=(?<value>\S+)").ToDictionary(static match => match.Groups["key"].Value, ValueOf))
        {
            ["PATH"] = "/opt/coordination",
            // A real container runtime sets HOME for a user without a home directory. .NET needs HOME to build a certificate chain.
            ["HOME"] = "/",
            ["DOTNET_ROOT"] = "/image/dotnet",
            ["LD_PRELOAD"] = "/image/pod-network.so",
            ["TEST_POD_ADDRESS"] = address,
        };

    /// <summary>Returns the command line of a Dockerfile instruction such as <c>ENTRYPOINT</c>.</summary>
    public static string[] CommandOf(string instruction) =>
        [.. JsonNode.Parse(ValueOf(Find($@"(?m)^{instruction} [^\[]*(?<value>\[.*\])").Single()))!.AsArray().GetValues<string>()];

    public Task PrepareAsync() =>
        ProcessRunner.CheckAsync("gcc", ["-shared", "-fPIC", "-x", "c", "-o", _library, "-"], new() { Input = PodNetwork });

    public void SetHosts(JsonNode pod, IEnumerable<string> lines) => Replace(
        Path.Combine(EtcOf(pod), "hosts"), Encoding.UTF8.GetBytes(string.Join('\n', ["127.0.0.1 localhost", .. lines, ""])));

    /// <summary>Replaces a file's content atomically, so that a container never reads a partly written file.</summary>
    public static void Replace(string path, byte[] content)
    {
        if (File.Exists(path) && File.ReadAllBytes(path).AsSpan().SequenceEqual(content))
            return;
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path + "~", content);
        File.Move(path + "~", path, overwrite: true);
    }

    /// <summary>Starts a container. Each volume is a tuple of source path, mount path and read-only flag.</summary>
    public RunningProcess Start(
        JsonNode pod, JsonNode container, Dictionary<string, string> variables, IEnumerable<(string, string, bool)> volumes)
    {
        // Names resolve only through the hosts file, so no lookup leaves the machine.
        Replace(Path.Combine(EtcOf(pod), "nsswitch.conf"), [.. "hosts: files\n"u8]);
        Replace(Path.Combine(EtcOf(pod), "host.conf"), [.. "multi on\n"u8]);
        string root = Directory.CreateDirectory(Path.Combine(directory, $"root-{Guid.NewGuid():N}")).FullName;
        (string Source, string Target, bool IsReadOnly)[] mounts =
        [
            .. ((string[])["/usr", "/lib", "/lib64", "/dev", "/proc"]).Where(Directory.Exists).Select(static path => (path, path, true)),
            (Dotnet, "/image/dotnet", true), (_library, "/image/pod-network.so", true), (EtcOf(pod), "/etc", false),
            .. Unpack(container.Text("image")!, root).Select(static file => (file.Source, file.Target, true)), .. volumes,
        ];
        string Identity(string field) => container.Text($"securityContext.{field}") ?? pod.Text($"spec.securityContext.{field}")
            ?? ValueOf(Find(@"USER (?<value>\d+)").Single());
        IEnumerable<string> Words(string field) => container.Each(field).Select(word => PodInputs.Expand(word.ToString(), variables));
        string[] enter =
        [
            "--mount", "--propagation=private", "--uts", "sh", "-c", Enter, "sh", root, $"{Identity("runAsUser")}:{Identity("runAsGroup")}",
            pod.Name(),
            .. mounts.SelectMany(static mount => (string[])[mount.Source, mount.Target, mount.IsReadOnly ? "rbind,ro" : "rbind"]),
            "--", .. variables.Select(static pair => $"{pair.Key}={pair.Value}"),
        ];
        IEnumerable<string> quoted = enter.Select(static word => $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'");
        File.WriteAllText(Path.Combine(ExecScripts, pod.Name()), $"exec unshare {string.Join(' ', quoted)} \"$@\"\n");
        return RunningProcess.Start(
            "unshare", [.. enter, .. container["command"] is null ? CommandOf("ENTRYPOINT") : Words("command"), .. Words("args")]);
    }

    /// <summary>Links an image's programs into a root directory, and returns the files and folders to mount there.</summary>
    private static (string Source, string Target)[] Unpack(string image, string root)
    {
        string programs = Directory.CreateDirectory(Path.Combine(root, "opt/coordination")).FullName;
        void Link(string name, string target) => File.CreateSymbolicLink(Path.Combine(programs, name), target);
        switch (image.Split(':'))
        {
            case ["busybox", ..]:
                Link("sh", "/bin/busybox");
                return [(ControlPlane.Find("busybox"), "/bin/busybox")];
            case [ApplicationImage]:
                Link("app", $"/image/app/{Path.GetFileName(ProductionEnsemble.CurrentApplication)}");
                return [(Path.GetDirectoryName(ProductionEnsemble.CurrentApplication)!, "/image/app")];
            case [.., var tag] when tag == ReleasedFiles.Latest:
                Link("Coordination.Server", "/image/server/Coordination.Server");
                Link("coordination", "/image/tool/Coordination.Cli");
                return [(ReleasedBuild.FolderOf("Server"), "/image/server"), (ReleasedBuild.FolderOf("Cli"), "/image/tool")];
            default:
                Link("Coordination.Server", "/image/server/Coordination.Server");
                Link("coordination", "/image/tool/Coordination.Cli");
                return [(Path.GetDirectoryName(Path.GetFullPath(ServerProgram.Command[^1]))!, "/image/server"), (AppContext.BaseDirectory, "/image/tool")];
        }
    }

    private static MatchCollection Find(string pattern) => Regex.Matches(Dockerfile, pattern, RegexOptions.None, Hang.Limit);

    private static string ValueOf(Match match) => match.Groups["value"].Value;

    private string EtcOf(JsonNode pod) => Path.Combine(directory, $"etc-{pod.Uid()}");
}
