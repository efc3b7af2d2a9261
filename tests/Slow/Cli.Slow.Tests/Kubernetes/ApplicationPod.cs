using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>
/// Runs tests/Slow/ProductionApp in a pod, where it finds the members through the cluster's DNS. Sends it requests that each take a lock,
/// and never repeats one that fails.
/// </summary>
internal sealed class ApplicationPod : IAsyncDisposable
{
    private const string Name = "orders";

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Hang.Limit };
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<string> _failures = [];
    private readonly Installation _zk;
    private Task _sending = Task.CompletedTask;
    private string _firstSession = "";
    private TimeSpan _slowest;
    private int _served;

    private ApplicationPod(Installation zk) => _zk = zk;

    /// <summary>Starts the application with a Secret as its settings directory, and waits until it serves.</summary>
    public static async Task<ApplicationPod> StartAsync(Installation zk, string secret)
    {
        int port = LoopbackPort.Free();
        await zk.KubectlForApplicationsAsync(["create", "--filename=-"], $$"""
            apiVersion: v1
            kind: Pod
            metadata: { name: {{Name}} }
            spec:
              restartPolicy: Never
              volumes: [{ name: coordination, secret: { secretName: {{secret}} } }]
              containers:
                - name: app
                  image: {{ContainerRuntime.ApplicationImage}}
                  command: [app, --name={{Name}}, --contentRoot=/image/app, "--urls=http://0.0.0.0:{{port}}", --Logging:LogLevel:Default=Warning]
                  env: [{ name: Coordination__SettingsDirectory, value: /settings }]
                  volumeMounts: [{ name: coordination, mountPath: /settings, readOnly: true }]
                  readinessProbe: { httpGet: { path: /ready, port: {{port}} }, timeoutSeconds: 5 }
            """);
        Pod? Find() => zk.Kubelet.Pods.FirstOrDefault(static pod => pod.Spec.Name() == Name);
        await zk.UntilAsync(() => Find() is { IsReady: true } or { HasEnded: true }, "the application starts");
        Assert.False(Find()!.HasEnded, Find()!.Log);

        var application = new ApplicationPod(zk);
        application._http.BaseAddress = new($"http://{Find()!.Address}:{port}");
        application._firstSession = await application.GetAsync("/session");
        application._sending = application.SendAsync();
        await application.ServesAsync();
        return application;
    }

    /// <summary>Starts the application without a certificate, with the connection string that Helm prints.</summary>
    public static async Task<ApplicationPod> StartPlainAsync(Installation zk, int replicas = 3)
    {
        IEnumerable<string> servers = Enumerable.Range(1, replicas).Select(id => $"{zk.HostOf($"{Installation.Name}-{id}")}:{zk.Ports["client"]}");
        string settings = JsonSerializer.Serialize(new { ConnectionStrings = new { Coordination = $"{string.Join(',', servers)}/{Name}" } });
        await zk.KubectlForApplicationsAsync(["create", "secret", "generic", Name, $"--from-literal=appsettings.Production.json={settings}"]);
        return await StartAsync(zk, Name);
    }

    public Task<string> GetAsync(string path) => _http.GetStringAsync(path, Cancellation);

    /// <summary>Waits until more requests have succeeded.</summary>
    public Task ServesAsync()
    {
        int goal = Volatile.Read(ref _served) + 5;
        return _zk.UntilAsync(() => Volatile.Read(ref _served) >= goal, "the application serves");
    }

    /// <summary>Checks that the application serves, that no request has failed, and that it still has its first session.</summary>
    public async Task AssertUndisturbedAsync()
    {
        await ServesAsync();
        Assert.True(_failures.IsEmpty, string.Join('\n', _failures));
        Assert.Equal(_firstSession, await GetAsync("/session"));
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        TestContext.Current.TestOutputHelper?.WriteLine($"{_served} requests succeeded and {_failures.Count} failed. The slowest took {_slowest}.");
        _http.Dispose();
        _stop.Dispose();
    }

    private async Task SendAsync()
    {
        while (true)
        {
            await Task.Delay(100, _stop.Token);
            long start = Stopwatch.GetTimestamp();
            try
            {
                await _http.GetStringAsync("/locked/1", _stop.Token);
                Interlocked.Increment(ref _served);
            }
            catch (Exception e) when (!_stop.IsCancellationRequested)
            {
                _failures.Enqueue($"{DateTime.UtcNow:HH:mm:ss}, after {Stopwatch.GetElapsedTime(start)}: {e.Message}");
            }

            _slowest = TimeSpan.FromTicks(Math.Max(_slowest.Ticks, Stopwatch.GetElapsedTime(start).Ticks));
        }
    }
}
