using System.Text;

namespace Coordination.Testing;

/// <summary>A thread-safe buffer of a program's most recent output. A test can wait for a line to appear in it.</summary>
internal sealed class OutputTail(int capacity)
{
    private readonly Lock _gate = new();
    private readonly StringBuilder _text = new();
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _complete;

    public void Append(ReadOnlySpan<char> text)
    {
        lock (_gate)
        {
            _text.Append(text);
            if (_text.Length > capacity)
                _text.Remove(0, _text.Length - capacity);
            Pulse();
        }
    }

    public void Complete()
    {
        lock (_gate)
        {
            _complete = true;
            Pulse();
        }
    }

    /// <summary>Waits for a line that satisfies a condition. Returns null if the output ends first.</summary>
    public async Task<string?> FindLineAsync(Func<string, bool> condition, CancellationToken cancellationToken)
    {
        while (true)
        {
            Task changed;
            lock (_gate)
            {
                foreach (string line in _text.ToString().Split('\n'))
                {
                    if (condition(line))
                        return line;
                }

                if (_complete)
                    return null;

                changed = _changed.Task;
            }

            await changed.WaitAsync(cancellationToken);
        }
    }

    public override string ToString()
    {
        lock (_gate)
            return _text.ToString();
    }

    private void Pulse()
    {
        _changed.TrySetResult();
        _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
