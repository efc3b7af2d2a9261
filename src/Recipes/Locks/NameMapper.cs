using Coordination.Protocol;
using Microsoft.Extensions.Logging;

namespace Coordination.Recipes;

/// <summary>
/// Maps lock names to paths, and warns once about a name with a leading, trailing or doubled slash. Such a name is not normalized, because
/// it would then map to a different lock than in earlier versions of this library.
/// </summary>
internal sealed class NameMapper(ILogger logger)
{
    private int _hasWarned;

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
