using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>A multi request with server paths. It is never resent.</summary>
internal sealed class TransactionCall(MultiRequest body) : Call<MultiRequest, MultiResponse>(OpCode.Multi, DisconnectRule.OutcomeUnknown, body, null)
{
    /// <inheritdoc/>
    public override OpCode Requires { get; } = NewestOperation(body);

    private static OpCode NewestOperation(MultiRequest request)
    {
        var newest = OpCode.Multi;
        foreach (MultiOperation operation in request.Operations)
        {
            // Of these three create operations, one with a higher opcode requires a newer server.
            if (operation.Type is OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl && operation.Type > newest)
                newest = operation.Type;
        }

        return newest;
    }
}
