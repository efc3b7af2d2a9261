using System.Net;
using System.Net.Sockets;
using Coordination.Cli.Tests;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>The administrator's machine: the tool, its folder, and a stand-in for <c>kubectl port-forward</c> to each of three pods.</summary>
internal sealed class Administrator(Installation zk) : IAsyncDisposable
{
    public TestTool Tool { get; } = new();

    /// <summary>The local port for each member's client and admin port. Unlike with kubectl, it follows a pod that is replaced.</summary>
    public Dictionary<(int Id, string Port), FaultProxy> Forwards { get; } =
        (from id in Enumerable.Range(1, 3) from port in (string[])["client", "admin"] select (id, port))
        .ToDictionary(static key => key, key => FaultProxy.Start(token => ConnectAsync(zk, key.id, key.port, token), static () => LinkProxy.Forward()));

    public string PathOf(string name) => Tool.Directory.Combine(name);

    public Task<CommandResult> InitAsync(string directory = "ensemble", int members = 3) => Tool.SucceedAsync(
        "init", directory, "--helm-release", "zk", "--namespace", zk.Namespace, "--members", $"{members}",
        "--client-port", PortsOf("client", members), "--admin-port", PortsOf("admin", members));

    /// <summary>Runs a command with the context of <c>coordination init</c>.</summary>
    public Task<CommandResult> RunAsync(params string[] arguments) => Tool.RunAsync([.. arguments, "--context", "ensemble/context.json"]);

    public async Task<CommandResult> SucceedAsync(params string[] arguments) => (await RunAsync(arguments)).Expect(ExitCodes.Success);

    public async ValueTask DisposeAsync()
    {
        await Tool.DisposeAsync();
        foreach (FaultProxy forward in Forwards.Values)
            await forward.DisposeAsync();
    }

    private static Task<Socket> ConnectAsync(Installation zk, int id, string port, CancellationToken token) =>
        zk.Kubelet.Pods.LastOrDefault(pod => pod.Spec.Name() == $"{Installation.Name}-{id}") is { } pod
            ? FaultProxy.ConnectAsync(new IPEndPoint(IPAddress.Parse(pod.Address), pod.Port(port)), token)
            : throw new SocketException((int)SocketError.ConnectionRefused);

    private string PortsOf(string port, int members) => string.Join(',', Enumerable.Range(1, members).Select(id => Forwards[(id, port)].Port));
}
