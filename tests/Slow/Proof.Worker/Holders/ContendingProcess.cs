using Coordination.Client;
using Coordination.Proof.Worker.Recording;

namespace Coordination.Proof.Worker.Holders;

/// <summary>A process in which several contenders for one lock share a client, as in an application.</summary>
internal static class ContendingProcess
{
    public static async Task RunAsync(Settings settings, CancellationToken stop)
    {
        await using CoordinationClient client = CoordinationClient.Create(settings.Text("server"), options =>
        {
            options.SessionTimeout = settings.Milliseconds("session-timeout");
            options.RecoveryDirectory = settings.Has("recovery") ? settings.Text("recovery") : null;
        });
        if (settings.Has("recovery"))
            Console.WriteLine($"> session {(await client.ConnectAsync(stop)).Id}");
        using EventReporter reporter = await EventReporter.ConnectAsync(settings.Number("recorder"));
        using ResourceConnection? resource = settings.Has("resource") ? ResourceConnection.Open(settings.Number("resource")) : null;

        var markers = new SessionMarkers(client, settings.Text("marks"));
        IEnumerable<Task> contenders = Enumerable.Range(1, settings.Number("contenders")).Select(number =>
        {
            Random random = new(settings.Number("seed") + number);
            ISection section = resource is null
                ? new TimedSection(reporter, settings.Flag("ignore-token"), settings.Milliseconds("linger"), settings.Number("lingers-one-in"), random)
                : new FencedSection(client, reporter, resource, markers, random);
            return new Contender(client, settings.Text("lock"), number, section, reporter).RunAsync(stop);
        });
        await Task.WhenAll(contenders.ToArray());
    }
}
