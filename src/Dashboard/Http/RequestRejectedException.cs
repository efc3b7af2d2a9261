namespace Coordination.Dashboard;

/// <summary>Ends a request with a status code and a message for the viewer.</summary>
internal sealed class RequestRejectedException(int status, string message, Exception? innerException = null) : Exception(message, innerException)
{
    public int Status { get; } = status;
}
