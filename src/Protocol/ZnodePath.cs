using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Json.Serialization;

namespace Coordination.Protocol;

/// <summary>Represents the validated absolute path of a znode.</summary>
/// <remarks>
/// The rules are those of Apache ZooKeeper's <c>PathUtils</c>. A path starts with <c>/</c> and, except for the root, does not end with
/// <c>/</c>. It has no empty, <c>.</c> or <c>..</c> segments and no forbidden characters.
/// </remarks>
[JsonConverter(typeof(ZnodePathJsonConverter))]
public readonly record struct ZnodePath : ISpanParsable<ZnodePath>, IComparable<ZnodePath>
{
    /// <summary>The root path, <c>/</c>.</summary>
    public static readonly ZnodePath Root = new("/", validated: true);

    private readonly string? _value;

    /// <summary>Initializes a new path from a string and validates it.</summary>
    /// <param name="path">An absolute path.</param>
    /// <exception cref="ArgumentException">The path is not valid. The message gives the reason.</exception>
    public ZnodePath(string path)
    {
        if (Violation(path) is { } reason)
            throw new ArgumentException(OneLine($"'{Shorten(path)}' is not a valid znode path: {reason}."), nameof(path));

        _value = path;
    }

    private ZnodePath(string path, bool validated)
    {
        _ = validated;
        _value = path;
    }

    /// <summary>Gets the path as a string. The default value of this type is the root path.</summary>
    public string Value => _value ?? "/";

    /// <summary>Gets a value indicating whether this is the root path.</summary>
    public bool IsRoot => Value.Length == 1;

    /// <summary>Gets the last segment of the path, or an empty string for the root.</summary>
    public string Name => Value[(Value.LastIndexOf('/') + 1)..];

    /// <summary>Gets the path of the parent.</summary>
    /// <exception cref="InvalidOperationException">This is the root path, which has no parent.</exception>
    public ZnodePath Parent => IsRoot
        ? throw new InvalidOperationException("The root path has no parent.")
        : new(ParentOf(Value), validated: true);

    /// <summary>Converts a string to a path and validates it.</summary>
    /// <param name="path">An absolute path.</param>
    [SuppressMessage("Usage", "CA2225:Operator overloads have named alternates", Justification = "Parse is the named alternate.")]
    public static implicit operator ZnodePath(string path) => new(path);

    /// <summary>Appends one or more segments to the path.</summary>
    /// <param name="parent">The path to append to.</param>
    /// <param name="child">One path segment, or several separated by <c>/</c>. A leading <c>/</c> is optional.</param>
    [SuppressMessage("Usage", "CA2225:Operator overloads have named alternates", Justification = "Child is the named alternate.")]
    public static ZnodePath operator /(ZnodePath parent, string child) => parent.Child(child);

    /// <summary>Appends one or more segments to the path.</summary>
    /// <param name="child">One path segment, or several separated by <c>/</c>. A leading <c>/</c> is optional.</param>
    /// <returns>The combined path.</returns>
    public ZnodePath Child(string child)
    {
        ArgumentNullException.ThrowIfNull(child);
        string name = child.StartsWith('/') ? child[1..] : child;
        return new(IsRoot ? "/" + name : Value + "/" + name);
    }

    /// <summary>Determines whether this path is <paramref name="ancestor"/> or one of its descendants.</summary>
    /// <param name="ancestor">The root of the subtree.</param>
    /// <returns><see langword="true"/> if this path is in the subtree; otherwise, <see langword="false"/>.</returns>
    public bool IsAtOrBelow(ZnodePath ancestor) =>
        ancestor.IsRoot || Value == ancestor.Value
        || (Value.Length > ancestor.Value.Length && Value[ancestor.Value.Length] == '/' && Value.StartsWith(ancestor.Value, StringComparison.Ordinal));

    /// <summary>Returns the parent of a valid path. The parent of a top-level path is <c>/</c>.</summary>
    /// <param name="path">A valid path other than the root.</param>
    /// <returns>The parent's path.</returns>
    public static string ParentOf(string path)
    {
        ArgumentNullException.ThrowIfNull(path);
        int slash = path.LastIndexOf('/');
        return slash <= 0 ? "/" : path[..slash];
    }

    /// <summary>Validates a path and returns the reason if it is not valid.</summary>
    /// <param name="path">The text to validate.</param>
    /// <returns><see langword="null"/> if the path is valid; otherwise, a clause such as <c>it ends with '/'</c>.</returns>
    public static string? Violation(string? path)
    {
        if (string.IsNullOrEmpty(path))
            return "it is empty";
        if (path[0] != '/')
            return "it does not begin with '/'";
        if (path.Length == 1)
            return null;
        if (path[^1] == '/')
            return "it ends with '/'";

        // A vectorized fast path for the common case: printable ASCII without empty or dot segments.
        if (!path.AsSpan().ContainsAnyExceptInRange(' ', '~') && !path.Contains("//", StringComparison.Ordinal) && !path.Contains("/.", StringComparison.Ordinal))
            return null;

        int elementStart = 1;
        for (int i = 1; i <= path.Length; i++)
        {
            if (i < path.Length && path[i] != '/')
            {
                if (IsForbidden(path[i]))
                    return Invariant($"the character U+{(int)path[i]:X4} at position {i} is not allowed");
                continue;
            }

            ReadOnlySpan<char> element = path.AsSpan(elementStart, i - elementStart);
            if (element.IsEmpty)
                return Invariant($"it has an empty segment at position {elementStart}");
            if (element is "." or "..")
                return string.Create(CultureInfo.InvariantCulture, $"it has the relative segment '{element}' at position {elementStart}");
            elementStart = i + 1;
        }

        return null;
    }

    /// <inheritdoc/>
    public int CompareTo(ZnodePath other) => string.CompareOrdinal(Value, other.Value);

    /// <summary>Determines whether two paths are equal, using ordinal comparison.</summary>
    /// <param name="other">The path to compare with.</param>
    /// <returns><see langword="true"/> if the paths are equal; otherwise, <see langword="false"/>.</returns>
    public bool Equals(ZnodePath other) => string.Equals(Value, other.Value, StringComparison.Ordinal);

    /// <inheritdoc/>
    public override int GetHashCode() => Value.GetHashCode(StringComparison.Ordinal);

    /// <summary>Returns the path as a string.</summary>
    /// <returns>The same as <see cref="Value"/>.</returns>
    public override string ToString() => Value;

    /// <inheritdoc/>
    public static ZnodePath Parse(ReadOnlySpan<char> s, IFormatProvider? provider) => new(s.ToString());

    /// <inheritdoc/>
    public static ZnodePath Parse(string s, IFormatProvider? provider) => new(s);

    /// <inheritdoc/>
    public static bool TryParse(ReadOnlySpan<char> s, IFormatProvider? provider, out ZnodePath result) =>
        TryParse(s.ToString(), provider, out result);

    /// <inheritdoc/>
    public static bool TryParse([NotNullWhen(true)] string? s, IFormatProvider? provider, out ZnodePath result)
    {
        bool valid = s is not null && Violation(s) is null;
        result = valid ? new(s!, validated: true) : default;
        return valid;
    }

    private static bool IsForbidden(char c) =>
        c <= '\u001f' || c is (>= '\u007f' and <= '\u009f') or (>= '\ud800' and <= '\uf8ff') or >= '\ufff0';
}
