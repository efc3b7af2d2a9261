using Coordination.Client;
using Coordination.Recipes;

namespace Coordination.Proof.Worker.Holders;

/// <summary>Holds a lock until it is stopped. It then only starts the release, and leaves its session open.</summary>
internal static class ExitingProcess
{
    public static async Task RunAsync(Settings settings, CancellationToken stop)
    {
        var client = CoordinationClient.Create(settings.Text("server"));
        using CoordinationClient? second = settings.Flag("closesSecond") ? CoordinationClient.Create(settings.Text("server")) : null;
        if (second is not null)
            await second.ConnectAsync(stop);
        LockOptions options = new() { Naming = Enum.Parse<ContenderNaming>(settings.Text("naming")) };
        using IDistributedLockHandle handle = await client.CreateLock("/exit", options).AcquireAsync(cancellationToken: stop);
        Console.WriteLine("> held");
        await Task.Delay(Timeout.Infinite, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (settings.Flag("throws"))
            throw new InvalidOperationException("The work failed.");
    }
}
