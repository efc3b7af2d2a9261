using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>A transaction. It is never sent twice.</summary>
/// <param name="body">The operations, with the server's paths.</param>
internal sealed class TransactionCall(MultiRequest body) : Call<MultiRequest, MultiResponse>(OpCode.Multi, DisconnectRule.OutcomeUnknown, body, null)
{
    /// <inheritdoc/>
    public override OpCode Requires { get; } = NewestOperation(body);

    private static OpCode NewestOperation(MultiRequest request)
    {
        var newest = OpCode.Multi;
        foreach (MultiOperation operation in request.Operations)
        {
            // Among the three create operations, a higher code requires a newer server.
            if (operation.Type is OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl && operation.Type > newest)
                newest = operation.Type;
        }

        return newest;
    }
}
