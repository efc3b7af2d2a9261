using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Reads data and stat without a watch. This is the most frequent call, so it builds the znode on the I/O thread and the caller needs no
/// async state machine.
/// </summary>
internal sealed class GetCall(string serverPath, ZnodePath path) : AwaitedRequest<Znode?>(OpCode.GetData, DisconnectRule.Resend, path)
{
    private readonly ZnodePath _path = path;

    /// <inheritdoc/>
    public override void WriteBody(ref JuteWriter writer) => new GetDataRequest(serverPath, Watch: false).Write(ref writer);

    /// <inheritdoc/>
    public override void Complete(in ReplyHeader header, ref JuteReader reader, WatchRegistry watches)
    {
        switch (header.Error)
        {
            case ErrorCode.Ok:
                GetDataResponse response = GetDataResponse.Read(ref reader);
                Succeed(new(_path, response.Data, response.Stat));
                break;
            case ErrorCode.NoNode:
                Succeed(null);
                break;
            default:
                Refuse(ServerErrors.Of(header.Error, "get", _path));
                break;
        }
    }
}
