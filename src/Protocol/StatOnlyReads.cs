namespace Coordination.Protocol;

/// <summary>
/// A protocol extension that reads many stats in one request. If a <c>multiRead</c> starts with a <c>getData</c> for
/// <see cref="OptInPath"/>, a Coordination server answers that read with success and omits the data from the other results. Other servers
/// answer it with NoNode and include the data.
/// </summary>
internal static class StatOnlyReads
{
    /// <summary>The path that a client reads to ask for the extension. No znode has to exist there.</summary>
    public const string OptInPath = "/zookeeper/coordination/stat-only-reads";
}
