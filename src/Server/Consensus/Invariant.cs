namespace Coordination.Server.Consensus;

/// <summary>An invariant is broken, so the code, the disk or the memory is faulty. The server must stop, which is always safe.</summary>
internal sealed class InvariantException(string message) : Exception(message)
{
    /// <summary>Throws unless a condition holds. Use it only for conditions that no input from a peer or a client can make false.</summary>
    /// <param name="message">A constant, so that a successful check costs no allocation.</param>
    public static void Require(bool holds, string message)
    {
        if (!holds)
            throw new InvariantException(message);
    }
}
