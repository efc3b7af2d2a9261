using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Coordination.Testing;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>Simulates the kubelets of all nodes for an ensemble's namespace and its applications', and drives the network and storage.</summary>
internal sealed class Kubelet : IAsyncDisposable
{
    private readonly TempDirectory _directory = new("coordination-kubelet-");
    private readonly ConcurrentQueue<Pod> _pods = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly ControlPlane _plane;
    private readonly ContainerRuntime _runtime;
    private readonly StorageDriver _storage;
    private readonly string _space;
    private readonly string _applicationSpace;

    public Kubelet(ControlPlane plane, string space, string applicationSpace)
    {
        _applicationSpace = applicationSpace;
        (_plane, _space, _runtime, _storage, Network) = (plane, space, new(_directory.Path), new(plane), new(space));
        Running = RunAsync();
    }

    /// <summary>The kubelet's main loop. It completes before <see cref="StopAsync"/> only if it fails.</summary>
    public Task Running { get; }

    public ClusterNetwork Network { get; }

    /// <summary>A folder with a script for each pod, which runs its arguments in the pod's container as <c>kubectl exec</c> does.</summary>
    public string ExecScripts => _runtime.ExecScripts;

    /// <summary>Every pod that has run here, oldest first.</summary>
    public IEnumerable<Pod> Pods => _pods;

    /// <summary>The ready member pods, to which a Kubernetes Service routes clients.</summary>
    public Pod[] Ready => [.. _pods.Where(static pod => pod.IsReady && pod.Spec.Text("spec.restartPolicy") == "Always")];

    /// <summary>The names of the pods whose nodes are down.</summary>
    public string[] Down { get; set; } = [];

    /// <summary>How many times the main loop has probed all pods.</summary>
    public int Rounds { get; private set; }

    /// <summary>Ends the main loop. The pods keep running, and their status in Kubernetes no longer changes.</summary>
    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        await Running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        foreach (Pod pod in _pods)
            await pod.DisposeAsync();
        Network.Dispose();
        _stop.Dispose();
        _directory.Dispose();
    }

    private static string ApiOf(string space) => $"/api/v1/namespaces/{space}";

    private static string SpaceOf(JsonNode spec) => spec.Text("metadata.namespace")!;

    private async Task RunAsync()
    {
        await _runtime.PrepareAsync();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        Dictionary<string, PodInputs> inputs = [];
        JsonNode[] services = [];
        while (await timer.WaitForNextTickAsync(_stop.Token))
        {
            // Reload the Kubernetes objects before starting a pod, so that the pod never starts with stale data. Pods that are already
            // running see changes only after a delay, as in a real cluster.
            JsonNode[] specs = [.. await _plane.ListAsync($"{ApiOf(_space)}/pods"), .. await _plane.ListAsync($"{ApiOf(_applicationSpace)}/pods")];
            JsonNode[] added = [.. specs.ExceptBy(_pods.Select(static pod => pod.Spec.Uid()), static spec => spec.Uid())];
            if (Rounds % 10 == 0 || added.Length > 0)
            {
                services = await _plane.ListAsync($"{ApiOf(_space)}/services");
                foreach (string space in (string[])[_space, _applicationSpace])
                    inputs[space] = await LoadAsync(ApiOf(space));
            }

            foreach (JsonNode spec in added.Where(static spec => spec.At("spec.nodeName") is not null))
                _pods.Enqueue(new(spec, Network.NextAddress(), _runtime, _directory.Combine("volumes")));

            ILookup<bool, (Pod Pod, JsonNode? Spec)> pods = _pods
                .Select(pod => (Pod: pod, Spec: specs.FirstOrDefault(spec => spec.Uid() == pod.Spec.Uid())))
                .ToLookup(static entry => entry.Spec is not null);
            foreach ((Pod removed, _) in pods[false])
            {
                await removed.DisposeAsync();
                Network.Remove(removed);
            }

            Network.Publish([.. pods[true].Select(static entry => entry.Pod)], services);
            await Task.WhenAll(pods[true].Select(entry => SyncAsync(entry.Pod, entry.Spec!, inputs[SpaceOf(entry.Spec!)])));
            Rounds++;
        }
    }

    private async Task<PodInputs> LoadAsync(string api)
    {
        JsonNode[] claims = await _plane.ListAsync($"{api}/persistentvolumeclaims");
        await Task.WhenAll(claims.Select(_storage.SyncAsync));
        return new(await _plane.ListAsync($"{api}/configmaps"), await _plane.ListAsync($"{api}/secrets?labelSelector=owner!%3Dhelm"), claims);
    }

    private async Task SyncAsync(Pod pod, JsonNode spec, PodInputs inputs)
    {
        await pod.SyncAsync(inputs, spec.IsDeleted(), Down.Contains(spec.Name()));
        string path = $"{ApiOf(SpaceOf(spec))}/pods/{spec.Name()}";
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
}
