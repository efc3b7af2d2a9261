using System.Buffers.Binary;
using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Cli.Tests.Settings;

/// <summary>A proxy that withholds the reply to a command's transaction, so that a simulated instance can report first.</summary>
internal sealed class CommitPause(TestTool tool) : IAsyncDisposable
{
    private readonly FaultProxy _proxy = FaultProxy.Start(tool.Server.ConnectionString);

    public string ConnectionString => _proxy.ConnectionString;

    public async Task<CommandResult> RunAsync(string[] arguments, Func<Task> beforeReply)
    {
        var sent = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _proxy.Filter = frame =>
        {
            if (frame is { Direction: FrameDirection.ToServer, Number: > 1 }
                && BinaryPrimitives.ReadInt32BigEndian(frame.Body.Span[4..]) == (int)OpCode.Multi)
            {
                _proxy.Filter = null;
                _proxy.BlackHole(FrameDirection.ToClient);
                sent.TrySetResult();
            }

            return FrameVerdict.Forward;
        };
        tool.Variables["COORDINATION_SERVER"] = ConnectionString;
        RunningCommand command = tool.Start(arguments);
        await sent.Task.WaitAsync(Hang.Limit, Cancellation);
        await beforeReply();
        _proxy.Heal();
        return await command.WaitAsync();
    }

    public ValueTask DisposeAsync() => _proxy.DisposeAsync();
}
