using System.Collections.Concurrent;
using System.Threading.Channels;
using Coordination.Recipes;

namespace Gateway;

/// <summary>Runs this instance's devices. A command runs inside its device's worker, and therefore under the partition's lock.</summary>
internal sealed class Devices : IPartitionedService
{
    private readonly ConcurrentDictionary<string, ChannelWriter<Command>> _running = new(StringComparer.Ordinal);

    /// <summary>Returns false if the command has not run, because this instance does not run the device.</summary>
    public async Task<bool> TrySendAsync(string id, string text)
    {
        var command = new Command(text, new(TaskCreationOptions.RunContinuationsAsynchronously));
        return _running.TryGetValue(id, out ChannelWriter<Command>? queue) && queue.TryWrite(command) && await command.HasRun.Task;
    }

    public async Task RunAsync(Partition partition, CancellationToken cancellationToken)
    {
        Channel<Command> queue = Channel.CreateUnbounded<Command>();
        _running[partition.Name] = queue.Writer;
        try
        {
            while (true)
            {
                // A real gateway writes to the device's connection here, and passes an exception to HasRun.
                Command command = await queue.Reader.ReadAsync(cancellationToken);
                Console.WriteLine($"Device {partition.Name} ran {Uri.EscapeDataString(command.Text)}");
                command.HasRun.SetResult(true);
            }
        }
        finally
        {
            _running.TryRemove(partition.Name, out _);
            queue.Writer.Complete();
            while (queue.Reader.TryRead(out Command? waiting))
                waiting.HasRun.SetResult(false);
        }
    }

    private sealed record Command(string Text, TaskCompletionSource<bool> HasRun);
}
