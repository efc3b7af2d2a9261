using Coordination.Protocol;
using Coordination.Server.Tests.Hosting;
using Coordination.Testing;

namespace Coordination.Server.Tests.Memory;

/// <summary>Requests that use up one share of a server's memory.</summary>
internal static class MemoryLoad
{
    /// <summary>Sets watches until the server rejects one.</summary>
    public static async Task LeakWatchesAsync(this RawClient client, bool restores)
    {
        await client.CallAsync(OpCode.Exists, new ExistsRequest("/zookeeper/coordination/rejected-watches", Watch: false));
        using FrameBuffer requests = new();
        for (bool isRejected = false; !isRejected; requests.Clear())
        {
            string[] paths = [.. Enumerable.Range(0, 200).Select(static _ => $"/leaked/{Guid.CreateVersion7()}")];
            if (restores)
                RawClient.WriteFrame(requests, 1, OpCode.SetWatches2, new SetWatches2(0, [], paths[..100], [], paths[100..150], paths[150..]));
            else
                Array.ForEach(paths, path => RawClient.WriteFrame(requests, 1, OpCode.Exists, new ExistsRequest(path, true)));
            await client.SendBytesAsync(requests.WrittenMemory);
            for (int i = 0; i < (restores ? 1 : paths.Length); i++)
                isRejected |= (await client.ReadReplyAsync())!.Header.Error == ErrorCode.BadArguments;
        }
    }

    /// <summary>Creates znodes until the server rejects one, and returns their number.</summary>
    public static async Task<int> FillTreeAsync(this RawClient client, int size)
    {
        byte[] value = new byte[size];
        for (int created = 0; ; created++)
        {
            ErrorCode error = (await client.CreateAsync($"/n{created}", value)).Header.Error;
            if (error == ErrorCode.Ok)
                continue;

            Assert.Equal(ErrorCode.NotReadOnly, error);
            return created;
        }
    }
}
