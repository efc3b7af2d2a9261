using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Limits the reads and the log events of one kind of report on holders, for the whole client. Thread-safe.</summary>
internal sealed class HolderReadLimit
{
    public const int ReadsPerMinute = 10;

    private const int MaxRemembered = 1024;

    private readonly Lock _gate = new();
    private readonly HashSet<ZnodePath> _readThisMinute = [];
    private readonly Dictionary<ZnodePath, long> _reportedTokens = [];
    private long _minuteBegan;

    public bool TryBeginRead(ZnodePath holder, TimeProvider time)
    {
        lock (_gate)
        {
            // A name without a UUID can belong to another holder by now.
            if (ContenderName.IsProtected(holder.Name) && _reportedTokens.ContainsKey(holder))
                return false;
            if (_readThisMinute.Count == 0 || time.GetElapsedTime(_minuteBegan) >= TimeSpan.FromMinutes(1))
            {
                _readThisMinute.Clear();
                _minuteBegan = time.GetTimestamp();
            }

            return _readThisMinute.Count < ReadsPerMinute && _readThisMinute.Add(holder);
        }
    }

    /// <summary>Returns false if the holder has been reported already.</summary>
    public bool TryRemember(Znode holder)
    {
        lock (_gate)
        {
            if (_reportedTokens.GetValueOrDefault(holder.Path) == holder.Stat.Czxid)
                return false;
            if (_reportedTokens.Count == MaxRemembered)
                _reportedTokens.Clear();
            _reportedTokens[holder.Path] = holder.Stat.Czxid;
            return true;
        }
    }
}
