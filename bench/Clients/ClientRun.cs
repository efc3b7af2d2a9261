using System.Globalization;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Clients;

internal sealed record ClientSettings(int Runs, TimeSpan Duration, TimeSpan WarmUp, ClientWorkload[] Workloads);

/// <summary>Runs every workload on both clients in turn.</summary>
internal sealed class ClientRun(ClientSettings settings)
{
    private const int WarmUpDrives = 10;

    private readonly Dictionary<(string Client, ClientWorkload WorkloadName, ClientMetric Metric), Trials> _trials = [];

    public IReadOnlyList<ResultRow> Measure()
    {
        string classes = Directory.CreateTempSubdirectory("coordination-bench-java-").FullName;
        try
        {
            using ServerProcess coordinationServer = KnownServers.Coordination(KnownServers.CoordinationName, []);
            using ServerProcess apache = KnownServers.Apache();
            using ClientProcess coordination = ClientProcess.Coordination();
            using ClientProcess java = ClientProcess.Java(classes);
            foreach (ClientWorkload work in settings.Workloads)
            {
                foreach (ClientProcess client in (ClientProcess[])[coordination, java])
                    WarmUp(client, work, work.OnApache ? apache : coordinationServer);
            }

            for (int run = 1; run <= settings.Runs; run++)
            {
                Console.Error.WriteLine(string.Create(CultureInfo.InvariantCulture, $"run {run} of {settings.Runs}"));
                foreach (ClientWorkload work in settings.Workloads)
                    Each(run % 2 == 0 ? [java, coordination] : [coordination, java], work, work.OnApache ? apache : coordinationServer);
            }
        }
        finally
        {
            Directory.Delete(classes, recursive: true);
        }

        return [.. settings.Workloads.SelectMany(Rows)];
    }

    /// <summary>
    /// Warms up in several short samples, because both runtimes optimize code only after many calls. Otherwise the code that opens and
    /// closes sessions would be compiled during a measured run, and occupy one of the two cores.
    /// </summary>
    private void WarmUp(ClientProcess client, ClientWorkload work, ServerProcess server)
    {
        int drives = settings.WarmUp > TimeSpan.Zero ? WarmUpDrives : 1;
        for (int i = 0; i < drives; i++)
            client.Drive(work.Order, server.EndPoint, work.Brief.Count, settings.WarmUp / drives);
    }

    private void Each(ClientProcess[] clients, ClientWorkload work, ServerProcess server)
    {
        foreach (ClientProcess client in clients)
        {
            ClientSample sample = client.Drive(work.Order, server.EndPoint, work.Count, settings.Duration);
            foreach (ClientMetric metric in work.Metrics)
                Of(client.Name, work, metric).Add(metric.Of(sample));
            Console.Error.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"  {work.Name}, {client.Name}: {sample.PerSecond:#,0}/s, p99 {sample.P99:#,0} µs, client CPU {sample.Cpu:0.0} µs/op, {sample.Allocated:0} B/op"));
        }
    }

    private Trials Of(string client, ClientWorkload work, ClientMetric metric) =>
        _trials.TryGetValue((client, work, metric), out Trials? trials) ? trials : _trials[(client, work, metric)] = new Trials();

    private IEnumerable<ResultRow> Rows(ClientWorkload work) => work.Metrics.Select(metric => new ResultRow
    {
        WorkloadName = work.Name,
        MetricName = metric.MetricName,
        Coordination = Of(KnownServers.CoordinationName, work, metric).Median,
        Apache = Of("Java", work, metric).Median,
        Kind = metric.Kind,
        Threshold = metric.Threshold,
    });
}
