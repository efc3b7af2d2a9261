namespace Coordination.Server.Tests.Storage;

/// <summary>
/// A <see cref="Random"/> that enumerates all outcomes of a crash instead of sampling them. It steps through the combinations of surviving
/// and lost writes like a binary counter.
/// </summary>
internal sealed class EveryOutcome : Random
{
    private readonly List<bool> _answers = [];
    private int _asked;

    /// <summary>Returns a value below 0.5 if the write survives. Use it with a survival probability of 0.5.</summary>
    public override double NextDouble()
    {
        if (_asked == _answers.Count)
            _answers.Add(true);
        return _answers[_asked++] ? 0 : 0.75;
    }

    /// <summary>Advances to the next outcome.</summary>
    /// <returns>False if no outcome remains.</returns>
    public bool MoveNext()
    {
        _asked = 0;
        while (_answers.Count > 0 && !_answers[^1])
            _answers.RemoveAt(_answers.Count - 1);
        if (_answers.Count == 0)
            return false;
        _answers[^1] = false;
        return true;
    }
}
