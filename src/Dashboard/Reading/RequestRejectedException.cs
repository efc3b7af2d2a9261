namespace Coordination.Dashboard;

internal sealed class RequestRejectedException(int status, string message, Exception? innerException = null) : Exception(message, innerException)
{
    public int Status { get; } = status;
}
