namespace Coordination.Server.Configuration;

/// <summary>
/// Backs an option for which assigning the default differs from assigning nothing. For a property without a key, the configuration binder
/// reads the value and at once assigns it again, which must not count as a choice.
/// </summary>
internal sealed class ExplicitValue<T>
    where T : struct, IEquatable<T>
{
    private bool _wasRead;

    /// <summary>The value that a key or code has chosen, or null.</summary>
    public T? Chosen { get; set; }

    public T Get(T fallback)
    {
        _wasRead = true;
        return Chosen ?? fallback;
    }

    public void Set(T value, T fallback)
    {
        if (!_wasRead || !value.Equals(Chosen ?? fallback))
            Chosen = value;
        _wasRead = false;
    }
}
