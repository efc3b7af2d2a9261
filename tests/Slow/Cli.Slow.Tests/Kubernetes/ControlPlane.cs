using System.Net;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>
/// A real etcd, API server, controller manager and scheduler on loopback, with seven nodes in three zones. <see cref="Kubelet"/> simulates
/// the rest of the cluster.
/// </summary>
public sealed class ControlPlane : IAsyncDisposable
{
    private readonly TempDirectory _directory = new("coordination-kubernetes-");
    private readonly TestAuthority _authority = new();
    private readonly List<RunningProcess> _processes = [];
    private readonly string _token = RandomNumberGenerator.GetHexString(32);
    private readonly HttpClient _http;
    private Task? _started;

    public ControlPlane()
    {
        var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.CertificateChainPolicy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { _authority.Root },
            RevocationMode = X509RevocationMode.NoCheck,
        };
        _http = new(handler) { BaseAddress = new($"https://127.0.0.1:{LoopbackPort.Free()}"), Timeout = Hang.Limit };
        _http.DefaultRequestHeaders.Authorization = new("Bearer", _token);
    }

    public static string Repository { get; } = RepositoryRoot.Combine();

    public string Kubeconfig => _directory.Combine("kubeconfig");

    /// <summary>Starts the control plane on first use. If one of its programs is not installed, the calling test is skipped.</summary>
    public Task StartAsync() => _started ??= StartProgramsAsync();

    /// <summary>Runs <c>helm</c> or <c>kubectl</c> without the user's environment, so it cannot reach the user's cluster.</summary>
    public Task<ProcessResult> RunAsync(string tool, IEnumerable<string> arguments, string? input = null) => ProcessRunner.RunAsync(
        "/usr/bin/env", [.. Command(tool), "--kubeconfig", Kubeconfig, .. arguments], new() { Input = input },
        TestContext.Current.CancellationToken);

    /// <summary>
    /// Calls the API server. Returns null if the Kubernetes object was deleted or recreated under the same name, or if a disruption budget
    /// refuses an eviction.
    /// </summary>
    public async Task<JsonNode?> SendAsync(HttpMethod method, string path, JsonNode? body = null)
    {
        using var request = new HttpRequestMessage(method, path);
        var type = new MediaTypeHeaderValue(method == HttpMethod.Patch ? "application/merge-patch+json" : "application/json");
        request.Content = body is null ? null : new StringContent(body.ToJsonString(), Encoding.UTF8, type);
        using HttpResponseMessage response = await _http.SendAsync(request, CancellationToken.None);
        string text = await response.Content.ReadAsStringAsync(CancellationToken.None);
        if (response.StatusCode is HttpStatusCode.NotFound or HttpStatusCode.Conflict or HttpStatusCode.TooManyRequests)
            return null;
        return response.IsSuccessStatusCode ? JsonNode.Parse(text) : throw new InvalidOperationException($"{method} {path}: {text}");
    }

    public async Task<JsonNode[]> ListAsync(string path) => [.. (await SendAsync(HttpMethod.Get, path)).Each("items")];

    public async ValueTask DisposeAsync()
    {
        foreach (RunningProcess process in Enumerable.Reverse(_processes))
            await process.DisposeAsync();
        _http.Dispose();
        _authority.Dispose();
        _directory.Dispose();
    }

    /// <summary>Returns the path of a program. If it is not installed, the calling test is skipped.</summary>
    public static string Find(string program)
    {
        string? path = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
            .Append(Path.Combine(Repository, "artifacts/tools/bin"))
            .Select(directory => Path.Combine(directory, program)).FirstOrDefault(File.Exists);
        string missing = $"{program} is not installed. Run install-peers.sh, install-helm.sh and install-kubernetes.sh in eng.";
        Assert.SkipWhen(path is null && Environment.GetEnvironmentVariable(Peers.RequiredVariable) != "1", missing);
        Assert.True(path is not null, missing);
        return path;
    }

    private string[] Command(string program) => ["-i", $"HOME={_directory.Path}", Find(program)];

    private void Start(string program, params string[] arguments) =>
        _processes.Add(RunningProcess.Start("/usr/bin/env", [.. Command(program), .. arguments]));

    private async Task StartProgramsAsync()
    {
        Peers.Require(Peer.Namespaces);
        foreach (string program in (string[])["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl", "helm", "gcc"])
            Find(program);

        (string keys, string tokens) = (_directory.Combine("keys.pem"), _directory.Combine("tokens.csv"));
        using (X509Certificate2 certificate = _authority.Issue("CN=kube-apiserver"))
            TestAuthority.WritePem(keys, certificate);
        await File.WriteAllTextAsync(tokens, $"{_token},test,1,system:masters\n");
        await File.WriteAllTextAsync(_directory.Combine("ca.pem"), _authority.Root.ExportCertificatePem());
        await File.WriteAllTextAsync(Kubeconfig, $$$"""
            apiVersion: v1
            kind: Config
            clusters: [{name: test, cluster: {server: "https://{{{_http.BaseAddress!.Authority}}}", certificate-authority: ca.pem}}]
            users: [{name: test, user: {token: "{{{_token}}}"}}]
            contexts: [{name: test, context: {cluster: test, user: test}}]
            current-context: test
            """);

        (string etcd, string peer) = ($"http://127.0.0.1:{LoopbackPort.Free()}", $"http://127.0.0.1:{LoopbackPort.Free()}");
        Start(
            "etcd", $"--data-dir={_directory.Combine("etcd")}", $"--listen-client-urls={etcd}", $"--advertise-client-urls={etcd}",
            $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}", $"--initial-cluster=default={peer}");
        Start(
            "kube-apiserver", $"--etcd-servers={etcd}", "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
            $"--secure-port={_http.BaseAddress.Port}", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=192.0.2.0/24",
            $"--tls-cert-file={keys}", $"--tls-private-key-file={keys}", $"--token-auth-file={tokens}", "--authorization-mode=RBAC",
            $"--service-account-key-file={keys}", $"--service-account-signing-key-file={keys}", "--service-account-issuer=test",
            "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition", "--enable-priority-and-fairness=false");
        await Eventually.HoldsAsync(IsReadyAsync, () => string.Join('\n', _processes.Select(static process => process.Error)));
        Start(
            "kube-controller-manager", $"--kubeconfig={Kubeconfig}", "--secure-port=0", "--leader-elect=false",
            "--controllers=statefulset,disruption,job,garbagecollector,pvc-protection,persistentvolume-binder");
        Start("kube-scheduler", $"--kubeconfig={Kubeconfig}", "--secure-port=0", "--leader-elect=false");
        await SendAsync(HttpMethod.Post, "/apis/storage.k8s.io/v1/storageclasses", JsonNode.Parse(StorageDriver.Class));
        await Task.WhenAll(Enumerable.Range(1, 7).Select(AddNodeAsync));
    }

    // The pods of earlier tests stay on the nodes, so the nodes are large.
    private Task<JsonNode?> AddNodeAsync(int id) => SendAsync(HttpMethod.Post, "/api/v1/nodes", JsonNode.Parse($$"""
        {
            "metadata": { "name": "node-{{id}}", "labels": { "kubernetes.io/hostname": "node-{{id}}", "topology.kubernetes.io/zone": "zone-{{id % 3}}" } },
            "status": { "capacity": { "cpu": "1000", "memory": "1Ti", "pods": "1000" } }
        }
        """));

    private async Task<bool> IsReadyAsync()
    {
        Assert.All(_processes, static process => Assert.False(process.HasExited, process.Error));
        try
        {
            using HttpResponseMessage response = await _http.GetAsync("/readyz", CancellationToken.None);
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
