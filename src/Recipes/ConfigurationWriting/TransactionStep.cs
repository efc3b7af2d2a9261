using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>One create, set, delete or check operation of a transaction.</summary>
/// <param name="Version">The version that an existing znode must have.</param>
/// <param name="Acl">The ACL of a create, or null for the client's default.</param>
internal sealed record TransactionStep(
    OpCode Type, ZnodePath Path, ReadOnlyMemory<byte> Data = default, int Version = 0, IReadOnlyList<Acl>? Acl = null)
{
    public IZnodeTransaction AddTo(IZnodeTransaction transaction) => Type switch
    {
        OpCode.Check => transaction.Check(Path, Version),
        OpCode.Delete => transaction.Delete(Path, Version),

        // The client creates a missing chroot automatically, so the path "/" is set instead of created.
        OpCode.Create when !Path.IsRoot => transaction.Create(Path, Data, new() { Acl = Acl }),
        _ => transaction.Set(Path, Data, Version),
    };
}
