using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>A server closes the connection of whoever sends too much, and everybody in the process uses the same one.</summary>
public sealed class RequestSizeTests
{
    // Xid and operation, the lengths of path and data, the path, the version.
    private const int Around = 8 + 8 + 2 + 4;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_request_that_servers_do_not_take_fails_alone_and_the_longest_one_passes()
    {
        await using var server = new ScriptedServer();
        await using CoordinationClient client = TestClient.Create(server.ConnectionString);
        Task<ZnodeStat?> reading = client.ExistsAsync("/x", Cancellation).AsTask();
        using ScriptedServer.Peer peer = await server.AcceptSessionAsync();
        (RequestHeader exists, _) = await peer.ReadRequestAsync();

        var error = await Assert.ThrowsAsync<CoordinationException>(
            () => client.SetAsync("/y", new byte[JuteReader.DefaultMaxBuffer - Around + 1], cancellationToken: Cancellation).AsTask());
        Task<ZnodeStat> writing = client.SetAsync("/y", new byte[JuteReader.DefaultMaxBuffer - Around], cancellationToken: Cancellation).AsTask();
        await peer.ReplyAsync(exists.Xid, ErrorCode.NoNode);
        (RequestHeader set, byte[] body) = await peer.ReadRequestAsync();
        await peer.ReplyAsync(set.Xid, new SetDataResponse(default));

        Assert.Equal(ErrorCode.BadArguments, error.Code);
        Assert.Contains(nameof(CoordinationOptions.MaxRequestSize), error.Message, StringComparison.Ordinal);
        Assert.Null(await reading);
        Assert.Equal(JuteReader.DefaultMaxBuffer, RequestHeader.Size + body.Length);
        await writing;
    }
}
