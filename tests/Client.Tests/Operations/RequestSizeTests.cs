using Coordination.Protocol;
using Coordination.Testing;

namespace Coordination.Client.Tests;

/// <summary>The client rejects an oversized request itself, because the server would close the connection that all callers share.</summary>
public sealed class RequestSizeTests
{
    // The request overhead: xid and opcode, two length prefixes, the path and the version.
    private const int Around = 8 + 8 + 2 + 4;

    [Fact]
    public async Task An_oversized_request_fails_without_affecting_other_calls_and_a_request_at_the_size_limit_is_sent()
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
