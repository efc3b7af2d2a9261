using Coordination.Client;

namespace Coordination.Proof.Worker.Holders;

/// <summary>Owns an ephemeral znode until it is stopped. It then only starts to close its client.</summary>
internal static class ClosingProcess
{
    public static async Task RunAsync(Settings settings, CancellationToken stop)
    {
        using var client = CoordinationClient.Create(settings.Text("server"));
        await client.CreateAsync("/exit", default, new() { Kind = CreateKind.Ephemeral }, stop);
        using IDisposable states = client.SessionChanges.Subscribe(static change => Console.WriteLine($"> {change.State}"));
        Console.WriteLine("> created");
        await Task.Delay(Timeout.Infinite, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (settings.Flag("throws"))
            throw new InvalidOperationException("The work failed.");
    }
}
