namespace Coordination.Recipes;

/// <summary>
/// Writes the latest values to the fallback file, and retries until that succeeds. On Windows, a write fails while another process reads
/// the file.
/// </summary>
internal sealed class FallbackWriter(TimeProvider time) : IDisposable
{
    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private (FallbackFile File, ConfigurationValues Values, bool IsEmptied)? _unsaved;
    private ITimer? _retry;
    private TimeSpan _delay;
    private bool _isDisposed;

    public void Save(FallbackFile file, ConfigurationValues values, bool isEmptied)
    {
        lock (_gate)
        {
            bool isFailing = _unsaved is not null;
            (_unsaved, _delay) = ((file, values, isEmptied), FirstDelay);
            Attempt(isRetry: isFailing);
        }
    }

    /// <summary>Makes a last attempt, because the next start may need the values.</summary>
    public void Dispose() => Retry(isLast: true);

    private void Retry(bool isLast = false)
    {
        lock (_gate)
        {
            _isDisposed |= isLast;
            Attempt(isRetry: true);
        }
    }

    private void Attempt(bool isRetry)
    {
        _retry?.Dispose();
        if (_unsaved is not var (file, values, isEmptied))
            return;

        if (file.Write(values.Entries, isEmptied, isRetry) || _isDisposed)
        {
            _unsaved = null;
            return;
        }

        _retry = time.CreateTimer(_ => Retry(), null, _delay, Timeout.InfiniteTimeSpan);
        _delay = _delay < MaxDelay / 2 ? _delay * 2 : MaxDelay;
    }
}
