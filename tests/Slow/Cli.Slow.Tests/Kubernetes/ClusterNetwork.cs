using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;

namespace Coordination.Cli.Slow.Tests.Kubernetes;

/// <summary>Simulates the addresses and DNS of one namespace. Each pod gets a new loopback address.</summary>
internal sealed class ClusterNetwork(string space) : IDisposable
{
    private readonly List<(long Time, string[] Lines)> _records = [];
    private readonly List<Socket> _blackHoles = [];
    private readonly HashSet<Pod> _removed = [];
    private int _addresses;

    /// <summary>
    /// How long DNS answers are cached, including "no such name". This is the worst case of a real cache: every answer is this old. Unless it
    /// is zero, the address of a removed pod drops connection attempts instead of refusing them.
    /// </summary>
    public TimeSpan DnsCacheTime { get; set; }

    /// <summary>The address of the Service that is not headless. If it is null, that Service's name resolves to the ready pods.</summary>
    public string? ClusterIp { get; set; }

    public string NextAddress() => $"127.0.0.{++_addresses + 1}";

    /// <summary>Records the current DNS names, and gives each pod the cached ones.</summary>
    public void Publish(Pod[] pods, JsonNode[] services)
    {
        ILookup<bool, JsonNode> hasAddress = services.ToLookup(service => ClusterIp is not null && service.Text("spec.clusterIP") != "None");
        IEnumerable<string> stable = hasAddress[true].Select(service => Line(ClusterIp!, service.Name()));
        _records.Add((Stopwatch.GetTimestamp(), [.. pods.SelectMany(pod => RecordsOf(pod, [.. hasAddress[false]])), .. stable]));
        while (_records.Count > 1 && Stopwatch.GetElapsedTime(_records[1].Time) >= DnsCacheTime)
            _records.RemoveAt(0);

        // A kubelet writes the pod's own name to its hosts file, so that name is never stale.
        foreach (Pod pod in pods.Where(static pod => !pod.HasEnded))
        {
            string own = $"{pod.Spec.Text("spec.hostname")}.{pod.Spec.Text("spec.subdomain")}";
            IEnumerable<string> others = _records[0].Lines.Where(line => !line.EndsWith($" {own}", StringComparison.Ordinal));
            pod.SetHosts(pod.Spec.At("spec.subdomain") is null ? others : others.Prepend(Line(pod, own)));
        }
    }

    /// <summary>Takes over the address of a pod that has been removed.</summary>
    public void Remove(Pod pod)
    {
        if (!_removed.Add(pod) || DnsCacheTime == TimeSpan.Zero)
            return;

        // Linux drops connection attempts while a listener's queue is full. With a backlog of 0, one connection fills it.
        foreach (JsonNode port in pod.Spec.Each("spec.containers").Single().Each("ports"))
        {
            var address = new IPEndPoint(IPAddress.Parse(pod.Address), (int)port.Number("containerPort"));
            Socket listener = Open();
            listener.Bind(address);
            listener.Listen(0);
            Socket filler = Open();
            filler.Blocking = false;
            try
            {
                filler.Connect(address);
            }
            catch (SocketException e) when (e.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
            {
                // The kernel completes the connection, unless a peer has filled the queue first.
            }
        }
    }

    public void Dispose() => _blackHoles.ForEach(static socket => socket.Dispose());

    private Socket Open()
    {
        _blackHoles.Add(new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        return _blackHoles[^1];
    }

    private IEnumerable<string> RecordsOf(Pod pod, JsonNode[] services)
    {
        // A reverse lookup returns the first matching line of the hosts file, so the pod's own name must come before Service names.
        foreach (JsonNode service in services.OrderBy(static service => service.Text("spec.clusterIP") != "None"))
        {
            bool isSelected = !service.Pairs("spec.selector").Except(pod.Spec.Pairs("metadata.labels")).Any();
            if (!isSelected || pod.HasEnded || !(pod.IsReady || service.IsTrue("spec.publishNotReadyAddresses")))
                continue;

            if (service.Text("spec.clusterIP") == "None" && pod.Spec.Text("spec.subdomain") == service.Name())
                yield return Line(pod, $"{pod.Spec.Text("spec.hostname")}.{service.Name()}");
            yield return Line(pod, service.Name());
        }
    }

    private string Line(Pod pod, string name) => Line(pod.Address, name);

    private string Line(string address, string name) => $"{address} {name}.{space}.svc.cluster.local {name}.{space}.svc {name}.{space} {name}";
}
