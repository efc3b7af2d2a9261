namespace LiveBoard;

/// <summary>The name of this instance in the lock's queue, the election and the service directory.</summary>
internal sealed record BoardIdentity(string Id)
{
    public const string Service = "liveboard";
}
