using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>Simulates the scheduler, the kubelet and DNS for one namespace. Each pod gets a new loopback address.</summary>
internal sealed class Kubelet : IAsyncDisposable
{
    private readonly TempDirectory _directory = new("coordination-kubelet-");
    private readonly ConcurrentQueue<Pod> _pods = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly ControlPlane _plane;
    private readonly ContainerRuntime _runtime;
    private readonly string _space;

    public Kubelet(ControlPlane plane, string space)
    {
        (_plane, _space, _runtime) = (plane, space, new(_directory.Path));
        Running = RunAsync();
    }

    /// <summary>The kubelet's main loop. It completes before disposal only if it fails.</summary>
    public Task Running { get; }

    /// <summary>Every pod that has run here, oldest first.</summary>
    public IEnumerable<Pod> Pods => _pods;

    /// <summary>The ready member pods, to which a Kubernetes Service routes clients.</summary>
    public Pod[] Ready => [.. _pods.Where(static pod => pod.IsReady && pod.Spec.Text("spec.restartPolicy") == "Always")];

    /// <summary>The names of the pods whose nodes are down.</summary>
    public string[] Down { get; set; } = [];

    /// <summary>How many times the main loop has probed all pods.</summary>
    public int Rounds { get; private set; }

    private string Api => $"/api/v1/namespaces/{_space}";

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (Pod pod in _pods)
            await pod.DisposeAsync();
        _stop.Dispose();
        _directory.Dispose();
    }

    private async Task RunAsync()
    {
        await _runtime.PrepareAsync();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        (PodInputs? inputs, JsonNode[] services) = (null, []);
        while (await timer.WaitForNextTickAsync(_stop.Token))
        {
            // Reload the Kubernetes objects before scheduling a pod, so that the pod never starts with stale data. Pods that are already
            // running see changes only after a delay, as in a real cluster.
            JsonNode[] specs = await _plane.ListAsync($"{Api}/pods");
            if (inputs is null || Rounds % 10 == 0 || specs.Any(static spec => spec.At("spec.nodeName") is null))
            {
                services = await _plane.ListAsync($"{Api}/services");
                inputs = new(
                    await _plane.ListAsync($"{Api}/configmaps"), await _plane.ListAsync($"{Api}/secrets?labelSelector=owner!%3Dhelm"),
                    await _plane.ListAsync($"{Api}/persistentvolumeclaims"));
            }

            foreach (JsonNode spec in specs.Where(static spec => spec.At("spec.nodeName") is null))
                await ScheduleAsync(spec, inputs);

            ILookup<bool, (Pod Pod, JsonNode? Spec)> pods = _pods
                .Select(pod => (Pod: pod, Spec: specs.FirstOrDefault(spec => spec.Uid() == pod.Spec.Uid())))
                .ToLookup(static entry => entry.Spec is not null);
            foreach ((Pod removed, _) in pods[false])
                await removed.DisposeAsync();
            _runtime.SetHosts(pods[true].SelectMany(entry => HostsOf(entry.Pod, services)));
            await Task.WhenAll(pods[true].Select(entry => SyncAsync(entry.Pod, entry.Spec!, inputs)));
            Rounds++;
        }
    }

    private async Task ScheduleAsync(JsonNode spec, PodInputs inputs)
    {
        if (spec.Each("spec.volumes").Any(volume => volume["persistentVolumeClaim"] is not null && inputs.ClaimOf(volume) is null))
            return;

        var binding = new JsonObject { ["metadata"] = Identity(spec), ["target"] = new JsonObject { ["name"] = "node" } };
        if (await _plane.SendAsync(HttpMethod.Post, $"{Api}/pods/{spec.Name()}/binding", binding) is not null)
            _pods.Enqueue(new(spec, $"127.0.0.{_pods.Count + 2}", _runtime, _directory.Combine("volumes")));
    }

    private async Task SyncAsync(Pod pod, JsonNode spec, PodInputs inputs)
    {
        await pod.SyncAsync(inputs, spec.IsDeleted(), Down.Contains(spec.Name()));
        string path = $"{Api}/pods/{spec.Name()}";
        string ready = pod.IsReady ? "True" : "False";
        string? reported = spec.Each("status.conditions").FirstOrDefault(static entry => entry.Text("type") == "Ready").Text("status");
        if (spec.IsDeleted() && pod.HasEnded)
        {
            var options = new JsonObject { ["gracePeriodSeconds"] = 0, ["preconditions"] = new JsonObject { ["uid"] = spec.Uid() } };
            await _plane.SendAsync(HttpMethod.Delete, path, options);
        }
        else if (reported != ready || spec.Text("status.phase") != pod.Phase)
        {
            var condition = new JsonObject { ["type"] = "Ready", ["status"] = ready, ["lastTransitionTime"] = $"{DateTime.UtcNow:s}Z" };
            var status = new JsonObject { ["phase"] = pod.Phase, ["podIP"] = pod.Address, ["conditions"] = new JsonArray(condition) };
            var patch = new JsonObject { ["metadata"] = Identity(spec), ["status"] = status };
            await _plane.SendAsync(HttpMethod.Patch, $"{path}/status", patch);
        }
    }

    // The API server answers with a conflict if the pod has changed since it was read.
    private static JsonObject Identity(JsonNode spec) =>
        new() { ["name"] = spec.Name(), ["resourceVersion"] = spec.Text("metadata.resourceVersion") };

    private IEnumerable<string> HostsOf(Pod pod, JsonNode[] services)
    {
        // A reverse lookup returns the first matching line of the hosts file, so the pod's own name must come before Service names.
        foreach (JsonNode service in services.OrderBy(static service => service.Text("spec.clusterIP") != "None"))
        {
            bool isSelected = !service.Pairs("spec.selector").Except(pod.Spec.Pairs("metadata.labels")).Any();
            if (!isSelected || pod.HasEnded || !(pod.IsReady || service.IsTrue("spec.publishNotReadyAddresses")))
                continue;

            if (service.Text("spec.clusterIP") == "None" && pod.Spec.Text("spec.subdomain") == service.Name())
                yield return Line($"{pod.Spec.Text("spec.hostname")}.{service.Name()}");
            yield return Line(service.Name());
        }

        string Line(string name) => $"{pod.Address} {name}.{_space}.svc.cluster.local {name}.{_space}.svc {name}.{_space} {name}";
    }
}
