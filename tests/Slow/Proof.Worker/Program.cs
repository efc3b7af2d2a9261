using Coordination.Proof.Worker.Contenders;
using Coordination.Proof.Worker.Holders;
using Coordination.Proof.Worker.LoadGenerators;

namespace Coordination.Proof.Worker;

/// <summary>
/// A worker process that tests kill, pause or use to generate load. The first argument selects its role, and the others are
/// <c>name=value</c> settings. The worker exits when its standard input closes, so that it cannot outlive its test.
/// </summary>
internal static class Program
{
    public static async Task<int> Main(string[] arguments)
    {
        using var stop = new CancellationTokenSource();
        var settings = Settings.Parse(arguments.AsSpan(1));
        EndWithStandardInput(stop);
        try
        {
            await (arguments[0] switch
            {
                "contend" => ContendingProcess.RunAsync(settings, stop.Token),
                "visit" => RecipeProcess.RunAsync(settings, stop.Token),
                "exit" => ExitingProcess.RunAsync(settings, stop.Token),
                "close" => ClosingProcess.RunAsync(settings, stop.Token),
                "jobs" => JobProcess.RunAsync(settings, stop.Token),
                "resource" => FencedResource.RunAsync(settings, stop.Token),
                "silent" => SilentSockets.RunAsync(settings, stop.Token),
                "idle" => IdleSessions.RunAsync(settings, stop.Token),
                "garbage" => GarbagePeers.RunAsync(settings, stop.Token),
                "watch" => Storms.WatchAsync(settings, stop.Token),
                "return" => Storms.ReturnAsync(settings, stop.Token),
                var role => throw new ArgumentException($"{role} is not a known role."),
            });
            return 0;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return 0;
        }
    }

    private static void EndWithStandardInput(CancellationTokenSource stop)
    {
        var reader = new Thread(() =>
        {
            while (Console.In.ReadLine() is not null)
            {
                // Discards the input and waits for standard input to close.
            }

            try
            {
                stop.Cancel();
            }
            catch (ObjectDisposedException)
            {
                // The role has already finished.
            }
        })
        {
            IsBackground = true,
        };
        reader.Start();
    }
}
