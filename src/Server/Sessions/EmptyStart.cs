namespace Coordination.Server.Sessions;

/// <summary>
/// The range of session ids that a standalone server has assigned since it started without data. Any other session belongs to a history
/// that the server does not have. The range is not stored, so copying or converting a data directory cannot make it wrong.
/// </summary>
internal sealed class EmptyStart
{
    private long _first = long.MaxValue;
    private long _last = long.MinValue;

    public void Assigned(long sessionId) => (_first, _last) = (Math.Min(_first, sessionId), Math.Max(_last, sessionId));

    public bool HasErased(long sessionId) => sessionId < _first || sessionId > _last;
}
