namespace Coordination.Client;

/// <summary>
/// One client's place among the rejected clients of this process that have the same servers and certificate file. A server learns a
/// client's identity only from a TLS handshake, so leaked clients that all retried at once would keep other applications from connecting.
/// </summary>
/// <param name="wake">Runs on another client's thread when this client's turn comes.</param>
internal sealed class RetryTurn(CoordinationOptions options, Action wake)
{
    public const int MaxConcurrent = 16;

    private static readonly Lock Gate = new();
    private static readonly Dictionary<Group, List<RetryTurn>> Queues = [];

    private readonly Group _group = new(options.ConnectionString, options.Tls.CertificateFile);
    private List<RetryTurn>? _queue;
    private volatile bool _isWaiting;

    public bool IsWaiting => _isWaiting;

    /// <summary>Joins the queue unless the client is in it, and returns whether it is this client's turn.</summary>
    public bool TryTake()
    {
        lock (Gate)
        {
            if (_queue is null)
            {
                _queue = Queues[_group] = Queues.GetValueOrDefault(_group) ?? [];
                _queue.Add(this);
                _isWaiting = _queue.Count > MaxConcurrent;
            }

            return !_isWaiting;
        }
    }

    /// <summary>Leaves the queue if the client is in it, and passes on its turn.</summary>
    public void Release()
    {
        lock (Gate)
        {
            if (_queue is not { } queue)
                return;

            queue.Remove(this);
            if (queue.Count == 0)
                Queues.Remove(_group);
            if (!_isWaiting && queue.Count >= MaxConcurrent)
                queue[MaxConcurrent - 1].Begin();
            (_queue, _isWaiting) = (null, false);
        }
    }

    private void Begin()
    {
        _isWaiting = false;
        wake();
    }

    private sealed record Group(string? Servers, string? CertificateFile);
}
