namespace Coordination.Server.Diagnostics;

internal sealed partial class ServerLog
{
    /// <summary>The messages of the HTTP ports. They share this log's rate limit.</summary>
    public AdminLog Admin => new(logger, _throttle);
}
