namespace Coordination.Recipes;

/// <summary>ZooKeeper before 3.7 closes the connection when a client asks for its identity, so such a client asks only once.</summary>
internal sealed class WhoAmISupport
{
    public bool IsMissing { get; set; }
}
