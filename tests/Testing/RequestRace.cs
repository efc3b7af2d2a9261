using System.Text;
using Coordination.Protocol;

namespace Coordination.Testing;

/// <summary>Lets another client act between a client's read and the write that depends on it.</summary>
public static class RequestRace
{
    /// <summary>Holds back the next request of a type that contains <paramref name="path"/>, and runs the action first.</summary>
    /// <returns>A task that completes when the request is released. Await it, because it fails if no such request arrives.</returns>
    public static async Task BeforeRequestAsync(this FaultProxy proxy, OpCode type, string path, Func<Task> action)
    {
        byte[] wanted = Encoding.UTF8.GetBytes(path);
        var held = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        proxy.Filter = frame =>
        {
            if (frame is { Direction: FrameDirection.ToServer, Number: > 1 }
                && RawClient.ReadRecord<RequestHeader>(frame.Body.Span).Type == type
                && frame.Body.Span.IndexOf(wanted) >= 0)
            {
                proxy.Filter = null;
                proxy.BlackHole(FrameDirection.ToServer);
                held.SetResult();
            }

            return FrameVerdict.Forward;
        };

        try
        {
            await held.Task.WaitAsync(Hang.Limit, CurrentTest.Cancellation);
            await action();
        }
        finally
        {
            proxy.Heal();
        }
    }
}
