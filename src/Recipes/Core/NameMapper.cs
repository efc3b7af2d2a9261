using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>
/// Maps names to paths. A name with a leading, trailing or doubled slash is never normalized, because it would then map to a different
/// lock than in earlier versions of this library. It is either refused, or reported once.
/// </summary>
internal sealed class NameMapper(ILogger logger)
{
    private const int MaxQuotedLength = 1000;

    [ThreadStatic]
    private static bool _allowsLeadingSlash;

    private int _hasWarned;

    /// <summary>
    /// Creates a lock for the DistributedLock adapter, in which any string is a valid name. The exemption belongs to the thread, so that it
    /// also passes through an application's decorator of the provider.
    /// </summary>
    public static T AllowLeadingSlash<T>(Func<T> create)
    {
        bool outer = _allowsLeadingSlash;
        _allowsLeadingSlash = true;
        try
        {
            return create();
        }
        finally
        {
            _allowsLeadingSlash = outer;
        }
    }

    /// <summary>Returns why the name of a lock, a semaphore or an election is refused, or null if it is not.</summary>
    /// <param name="takesPath">The method or option that takes a complete path.</param>
    public static string? LeadingSlashViolation(ZnodePath basePath, string name, string takesPath) => name is ['/', ..]
        ? $"The name '{Shorten(name, MaxQuotedLength)}' starts with '/', but names are relative to {basePath}. Remove the slash. "
            + $"Versions before 0.11.0 used the path {Shorten(LockName.ToPath(basePath, name).Value, MaxQuotedLength)} for this name. "
            + $"While any of them still runs, pass that path to {takesPath} instead, or the two will not exclude each other."
        : null;

    /// <summary>Like <see cref="ToPath"/>, for a lock, a semaphore or an election, where two spellings would give two holders.</summary>
    /// <param name="takesPath">The method that takes a complete path.</param>
    public ZnodePath ToLockPath(ZnodePath basePath, string name, string takesPath) =>
        LeadingSlashViolation(basePath, name, takesPath) is { } violation && !_allowsLeadingSlash
            ? throw new ArgumentException(OneLine(violation), nameof(name))
            : ToPath(basePath, name);

    /// <inheritdoc cref="LockName.ToPath"/>
    public ZnodePath ToPath(ZnodePath basePath, string name)
    {
        ZnodePath path = LockName.ToPath(basePath, name);
        if (LockName.HasExtraSlash(name) && Interlocked.Exchange(ref _hasWarned, 1) == 0)
        {
            string plain = string.Join('/', name.Split('/', StringSplitOptions.RemoveEmptyEntries));
            logger.ExtraSlashInName(path, plain.Length == 0 ? basePath : LockName.ToPath(basePath, plain));
        }

        return path;
    }
}
