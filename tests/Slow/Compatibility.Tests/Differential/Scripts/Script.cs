using System.Text;

namespace Coordination.Compatibility.Tests.Differential.Scripts;

/// <summary>A sequence of steps by several clients. Each step completes on both servers before the next begins.</summary>
internal sealed record Script(ScriptKind ScriptKind, IReadOnlyList<ScriptStep> Steps)
{
    public const int Sessions = 4;

    public int Operations => Steps.Sum(static step => step is Pipeline pipeline ? pipeline.Requests.Count : 1);

    /// <summary>
    /// Returns smaller variants of this script, used to minimize a failing script: first variants with steps removed, then variants with
    /// requests removed from a step.
    /// </summary>
    public IEnumerable<Script> Smaller()
    {
        foreach (IReadOnlyList<ScriptStep> fewer in Without(Steps))
            yield return this with { Steps = fewer };
        for (int i = 0; i < Steps.Count; i++)
        {
            if (Steps[i] is not Pipeline pipeline)
                continue;
            foreach (IReadOnlyList<ScriptRequest> fewer in Without(pipeline.Requests).Where(static list => list.Count > 0))
                yield return this with { Steps = [.. Steps.Take(i), pipeline with { Requests = fewer }, .. Steps.Skip(i + 1)] };
        }
    }

    /// <inheritdoc/>
    public override string ToString()
    {
        var text = new StringBuilder();
        text.AppendLine().AppendLine($"world {ScriptKind}");
        foreach (ScriptStep step in Steps)
            text.AppendLine($"  {step}");
        return text.ToString();
    }

    /// <summary>Returns copies of the list that each omit one chunk: first a half, then a quarter, and so on down to one element.</summary>
    private static IEnumerable<IReadOnlyList<T>> Without<T>(IReadOnlyList<T> list)
    {
        for (int size = (list.Count + 1) / 2; size > 0; size /= 2)
        {
            for (int from = 0; from < list.Count; from += size)
                yield return [.. list.Take(from), .. list.Skip(from + size)];
        }
    }
}

/// <summary>
/// The set of server features that a script uses. Each set is tested separately, because combining some features would leave Apache and
/// Coordination in different states, not just produce different responses.
/// </summary>
internal enum ScriptKind
{
    /// <summary>Watches of all modes, on znodes that every client may read.</summary>
    Watching,

    /// <summary>ACLs of all kinds, and no watches.</summary>
    Guarded,

    /// <summary>Quotas, with one write at a time, because Apache checks a quota only against the writes already applied.</summary>
    Limited,
}

/// <summary>One step of the client whose index is <paramref name="Session"/>.</summary>
internal abstract record ScriptStep(int Session);

/// <summary>A step that sends several requests in one socket write, and then reads all their replies.</summary>
internal sealed record Pipeline(int Session, IReadOnlyList<ScriptRequest> Requests) : ScriptStep(Session)
{
    public bool MayEndConnection => Requests[^1].MayEndConnection;

    /// <inheritdoc/>
    public override string ToString() => $"{Session}: {string.Join("\n     ", Requests)}";
}

internal sealed record Handshake(int Session, HandshakeKind Kind) : ScriptStep(Session)
{
    /// <inheritdoc/>
    public override string ToString() => $"{Session}: {Kind}";
}

internal enum HandshakeKind
{
    /// <summary>Closes the connection, and resumes the session on a new one.</summary>
    Return,

    /// <summary>Resumes the session while its old connection is still open.</summary>
    Takeover,

    /// <summary>Like <see cref="Return"/>, but as an old client whose handshake omits the read-only field.</summary>
    ReturnOfOldClient,

    /// <summary>Tries to resume the session with a wrong password.</summary>
    WrongPassword,

    /// <summary>Tries to resume a session that never existed.</summary>
    UnknownSession,

    /// <summary>Claims to have seen a zxid that the server has not reached.</summary>
    FromTheFuture,

    /// <summary>Opens a session with a timeout below the server's minimum, and closes it immediately.</summary>
    ShortTimeout,

    /// <summary>Opens a session as an old client with a timeout above the server's maximum, and closes it immediately.</summary>
    LongTimeout,

    /// <summary>A truncated handshake.</summary>
    CutShort,
}
