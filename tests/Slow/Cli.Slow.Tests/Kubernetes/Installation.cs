using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Coordination.Cli.Slow.Tests.Servers;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>
/// A Kubernetes namespace with the Helm release <c>zk</c> and a <see cref="Workload"/>. Methods that wait throw if the workload fails.
/// </summary>
internal sealed class Installation : IAsyncDisposable
{
    public const string Name = "zk-coordination";
    public const string OrdersSecret = "orders-coordination";

    private readonly ControlPlane _plane;
    private readonly FaultProxy _service;
    private Administrator? _administrator;
    private Workload? _workload;
    private int _connections;

    private Installation(ControlPlane plane, string space, string applicationSpace)
    {
        (_plane, Namespace, ApplicationNamespace, Kubelet) = (plane, space, applicationSpace, new(plane, space, applicationSpace));
        _service = FaultProxy.Start(ConnectToReadyPodAsync, static () => LinkProxy.Forward());
    }

    public static string Chart { get; } = Path.Combine(ControlPlane.Repository, "deploy/helm/coordination");

    public string Namespace { get; }

    /// <summary>The namespace of the applications and their Secrets.</summary>
    public string ApplicationNamespace { get; }

    public string ServiceAddress => _service.ConnectionString;

    public Dictionary<string, int> Ports { get; } =
        ((string[])["client", "quorum", "election", "admin", "metrics"]).ToDictionary(static name => name, static _ => LoopbackPort.Free());

    public Kubelet Kubelet { get; }

    public Workload Workload => _workload ?? throw new InvalidOperationException("The workload has no certificate for a secured installation.");

    /// <summary>The tool and the forwarded ports of a secured installation.</summary>
    public Administrator Administrator => _administrator ??= new(this);

    public static async Task<Installation> CreateAsync(ControlPlane plane)
    {
        await plane.StartAsync();
        var space = new JsonObject { ["metadata"] = new JsonObject { ["generateName"] = "test-" } };
        async Task<string> CreateNamespaceAsync() => (await plane.SendAsync(HttpMethod.Post, "/api/v1/namespaces", space))!.Name();
        var installation = new Installation(plane, await CreateNamespaceAsync(), await CreateNamespaceAsync());
        installation._workload = new(installation.ServiceAddress);
        return installation;
    }

    /// <summary>Starts the kubelet for a namespace that the test creates itself. There is no workload.</summary>
    public static async Task<Installation> ExpectAsync(ControlPlane plane, string space)
    {
        await plane.StartAsync();
        return new(plane, space, "default");
    }

    public Pod Member(int id) => Kubelet.Pods.Last(pod => pod.Spec.Name() == $"{Name}-{id}");

    public string HostOf(string pod) => $"{pod}.{Name}-headless.{Namespace}.svc.cluster.local";

    /// <summary>The Helm arguments that select free ports, a short tick time and no pause in a rollout.</summary>
    /// <param name="replicas">The number of pods, or null to leave it to a values file.</param>
    /// <param name="prefix">The path of the chart's values in a parent chart.</param>
    public string[] Values(int? replicas, string prefix = "")
    {
        string[] values =
        [
            .. replicas is null ? [] : (string[])[$"replicas={replicas}"],
            "config.tickTime=500", "config.initLimit=40", "config.syncLimit=20", "config.preAllocSize=64",
            "minReadySeconds=0",
            .. Ports.Select(static port => $"ports.{port.Key}={port.Value}"),
        ];
        return ["--set", string.Join(',', values.Select(value => prefix + value))];
    }

    public async Task InstallAsync(int replicas, string? chart = null, params string[] values)
    {
        // The schema of a released chart does not know all of the values.
        string[] options = chart is not null && chart != Chart ? ["--skip-schema-validation", HelmChart.Open] : [HelmChart.Open];
        await HelmAsync(["install", "zk", chart ?? Chart, .. options, .. Values(replicas), .. values.Select(static value => $"--set={value}")]);
        await ServesAsync(replicas);
    }

    /// <summary>Gives the client Service an address of its own, which forwards to the ready pods until the result is disposed.</summary>
    public FaultProxy StartClusterIp()
    {
        Kubelet.Network.ClusterIp = "127.0.255.1";
        return FaultProxy.Start(ConnectToReadyPodAsync, static () => LinkProxy.Forward(), new(IPAddress.Parse(Kubelet.Network.ClusterIp), Ports["client"]));
    }

    public Task InstallSecuredAsync(params string[] values) => InstallSecuredAsync(3, values);

    /// <summary>
    /// Ends the workload, and installs the members from the files of <c>coordination init</c>. Adds the application <c>orders</c>, whose
    /// settings directory is the Secret <see cref="OrdersSecret"/>.
    /// </summary>
    public async Task InstallSecuredAsync(int replicas, params string[] values)
    {
        await Workload.DisposeAsync();
        _workload = null;
        await Administrator.InitAsync(members: replicas);
        await ApplySecretsAsync();
        await HelmAsync(
        [
            "install", "zk", Chart, "--values", Administrator.PathOf("ensemble/values.yaml"), .. Values(replicas),
            .. values.Select(static value => $"--set={value}"),
        ]);
        await ServesAsync(replicas);
        await Administrator.SucceedAsync("app", "add", "orders");
        await KubectlForApplicationsAsync(["create", "secret", "generic", OrdersSecret, $"--from-file={Administrator.PathOf("ensemble/apps/orders")}"]);
    }

    /// <summary>Writes the Secrets from the folder of <c>coordination init</c>.</summary>
    public Task ApplySecretsAsync() => KubectlAsync(["apply", "--server-side", "-k", Administrator.PathOf("ensemble")]);

    public Task<string> UpgradeAsync(string values) => HelmAsync("upgrade", "zk", Chart, "--reuse-values", "--set", values);

    /// <summary>Creates the Secret with the superuser's credentials, and returns the chart value that refers to the Secret.</summary>
    public async Task<string> CreateSuperuserAsync()
    {
        const string Digest = "super:DyNYQEQvajljsxlhf5uS4PJ9R28=";
        await KubectlAsync(
            ["create", "secret", "generic", "super", $"--from-literal=superDigest={Digest}", "--from-literal=password=password"]);
        return "superuser.existingSecret=super";
    }

    public Task<ProcessResult> TryHelmAsync(params string[] arguments) => _plane.RunAsync("helm", ["--namespace", Namespace, .. arguments]);

    public async Task<string> HelmAsync(params string[] arguments) => OutputOf(await TryHelmAsync(arguments));

    public async Task KubectlAsync(string[] arguments, string? input = null) =>
        OutputOf(await _plane.RunAsync("kubectl", ["--namespace", Namespace, .. arguments], input));

    public async Task<string> KubectlForApplicationsAsync(string[] arguments, string? input = null) =>
        OutputOf(await _plane.RunAsync("kubectl", ["--namespace", ApplicationNamespace, .. arguments], input));

    /// <summary>Runs a command in a new pod that uses the chart's image, and returns the pod after the command exits.</summary>
    public async Task<Pod> RunAsync(string[] command, params string[] options)
    {
        string name = $"tool-{Kubelet.Pods.Count()}";
        await KubectlAsync(["run", name, "--image=coordination", "--restart=Never", .. options, "--command", "--", .. command]);
        return await EndOfAsync(name);
    }

    public async Task<Pod> EndOfAsync(string prefix)
    {
        bool IsEndedMatch(Pod pod) => pod.Spec.Name().StartsWith(prefix, StringComparison.Ordinal) && pod.HasEnded;
        await UntilAsync(() => Kubelet.Pods.Any(IsEndedMatch), $"{prefix} ends");
        return Kubelet.Pods.First(IsEndedMatch);
    }

    /// <summary>
    /// Waits until the rollout is complete. With a workload, also waits for writes, and checks that every member has all acknowledged ones.
    /// </summary>
    public async Task ServesAsync(int replicas)
    {
        await UntilAsync(
            async () => await _plane.SendAsync(HttpMethod.Get, $"/apis/apps/v1/namespaces/{Namespace}/statefulsets/{Name}") is { } set
                && set.Number("status.observedGeneration") == set.Number("metadata.generation")
                && ((string[])["replicas", "updatedReplicas", "readyReplicas"]).All(field => set.Number($"status.{field}") == replicas)
                && Kubelet.Ready.Length == replicas,
            $"{replicas} members are updated and ready");
        if (_workload is null)
            return;

        await WritesAsync();
        foreach (Pod pod in Enumerable.Range(1, replicas).Select(Member))
            await Workload.CheckServerAsync($"{pod.Address}:{pod.Port("client")}");
    }

    public Task WritesAsync()
    {
        int goal = Workload.Writes + 5;
        return UntilAsync(() => Workload.Writes >= goal && Workload.Holds > 0, "writes succeed");
    }

    /// <summary>Checks that the members are running but that no pod becomes ready, even after enough time for many elections.</summary>
    public async Task RefusesToServeAsync(params int[] members)
    {
        await UntilAsync(() => members.All(id => Member(id).IsLive) && Kubelet.Ready.Length == 0, "the members run but are not ready");
        int end = Kubelet.Rounds + 25;
        await UntilAsync(() => Kubelet.Rounds > end, "the kubelet probes the members");
        Assert.Empty(Kubelet.Ready.Select(static pod => pod.Spec.Name()));
    }

    /// <summary>Marks the Kubernetes nodes of the given members as down, and all other nodes as up.</summary>
    public Task SetNodesDownAsync(params int[] members)
    {
        Kubelet.Down = [.. members.Select(static id => $"{Name}-{id}")];
        return UntilAsync(() => members.All(id => !Member(id).IsLive), "the members stop");
    }

    /// <summary>Deletes a member's pod and PersistentVolumeClaim, and waits until a new pod runs on an empty volume.</summary>
    public async Task LoseVolumeAsync(int id)
    {
        Pod old = Member(id);
        await KubectlAsync(["delete", "--wait=false", $"pvc/data-{Name}-{id}", $"pod/{Name}-{id}"]);
        await UntilAsync(() => Member(id) != old && Member(id).IsLive, "the pod is replaced");
    }

    public Task UntilAsync(Func<bool> condition, string goal) => UntilAsync(() => Task.FromResult(condition()), goal);

    public async ValueTask DisposeAsync()
    {
        if (_workload is not null)
            await _workload.DisposeAsync();
        await _service.DisposeAsync();
        if (_administrator is not null)
            await _administrator.DisposeAsync();
        await Kubelet.DisposeAsync();
        foreach (Pod pod in Kubelet.Pods)
            TestContext.Current.TestOutputHelper?.WriteLine($"--- {pod.Spec.Name()} at {pod.Address}\n{Shorten(pod.Log)}");
        await (_workload?.Failure ?? Task.CompletedTask);
    }

    // Drops the lines about the workload's many sessions, which would crowd out the rest of the log.
    private static string Shorten(string log) => string.Join(
        '\n', log.Split('\n').Where(static line => !line.Contains("Session 0x", StringComparison.OrdinalIgnoreCase)).TakeLast(60));

    private static string OutputOf(ProcessResult result)
    {
        Assert.True(result.ExitCode == 0, result.Everything);
        return result.Output;
    }

    /// <summary>Imitates the client Service, which forwards each new connection to the next ready pod.</summary>
    private Task<Socket> ConnectToReadyPodAsync(CancellationToken token)
    {
        Pod[] ready = Kubelet.Ready;
        if (ready.Length == 0)
            throw new SocketException((int)SocketError.ConnectionRefused);

        Pod pod = ready[Interlocked.Increment(ref _connections) % ready.Length];
        return FaultProxy.ConnectAsync(new IPEndPoint(IPAddress.Parse(pod.Address), pod.Port("client")), token);
    }

    private Task UntilAsync(Func<Task<bool>> condition, string goal) => Eventually.HoldsAsync(
        async () =>
        {
            await (Kubelet.Running.IsCompleted ? Kubelet.Running : _workload?.Failure ?? Task.CompletedTask);
            return await condition();
        },
        () => goal);
}
