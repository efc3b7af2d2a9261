using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>
/// The data of the znode whose children are the revisions. Each recorded change rewrites it with a version check, so concurrent writers
/// commit one at a time.
/// </summary>
/// <param name="Revision">The newest recorded revision.</param>
/// <param name="BasedOn">The zxid of the newest write that the revision's writer had seen.</param>
/// <param name="ZnodeCount">The number of znodes after that revision, or -1 if a gap is known to follow it.</param>
/// <param name="Layout">The layout that the revision's writer used.</param>
/// <param name="InheritsRootAcl">Whether the history has the open ACL on purpose, although the root has another.</param>
internal sealed record HistoryState(long Revision, long BasedOn, int ZnodeCount, ConfigurationLayout Layout, bool InheritsRootAcl = false);

/// <summary>The data of a revision's znode. The old values are in its children, one child for each ACL.</summary>
/// <param name="Id">Lets the writer recognize its own revision after a lost reply.</param>
/// <param name="FollowsGap">Whether the previous revision number represents a gap: writes that the history does not record.</param>
/// <param name="Keys">The first keys that changed.</param>
/// <param name="Origin">When the revision was committed, if it has been moved since.</param>
/// <param name="Undo">What the revision undid. Versions before 0.12.0 neither write nor read it.</param>
internal sealed record HistoryEntry(
    Guid Id, bool FollowsGap, string Author, string? Message, IReadOnlyList<string> Keys, int KeyCount, HistoryOrigin? Origin = null, HistoryUndo? Undo = null);

/// <param name="First">The revision that was undone. A rollback also undid all later ones.</param>
/// <param name="WasRejected">Whether the reason was an instance's rejection.</param>
internal sealed record HistoryUndo(long First, bool IsRollback = false, bool WasRejected = false);

/// <summary>The ctime and czxid of a revision's first znode.</summary>
internal sealed record HistoryOrigin(long Time, long Zxid);

/// <summary>A history's directory as it was read.</summary>
/// <param name="Stat">Its metadata, or null if it does not exist or cannot be read.</param>
/// <param name="State">Its data, or null before the first revision.</param>
/// <param name="Problem">Why the history cannot be used, or null.</param>
internal sealed record HistoryHead(ZnodePath Path, ZnodeStat? Stat = null, HistoryState? State = null, Exception? Problem = null)
{
    /// <summary>A warning that names a second history directory of the same root, or null if there is none.</summary>
    public string? Warning { get; init; }

    /// <summary>
    /// Whether the configuration has writes after the newest revision that the history did not record. The check compares zxids, because
    /// storing a hash of the values would let a reader guess a weak secret.
    /// </summary>
    public bool HasGap(StoredConfiguration stored) => State is not null
        && (stored.Znodes.Count != State.ZnodeCount
            || stored.Znodes.Values.Any(znode => znode.Stat.Mzxid > State.BasedOn && znode.Stat.Mzxid != Stat?.Mzxid));

    public ZnodePath PathOf(long revision) => Path / Invariant($"{revision:D10}");

    /// <summary>
    /// Accounts for revisions that are newer than the directory's data. A restore or an import overwrites that data and deletes nothing, so it
    /// is a gap after the newest revision.
    /// </summary>
    public HistoryHead With(ZnodeChildren revisions)
    {
        bool isSameWrite = revisions.Stat.Mzxid == Stat?.Mzxid;
        long newest = revisions.Names.Select(NumberOf).DefaultIfEmpty().Max();
        return isSameWrite && newest > (State?.Revision ?? 0)
            ? this with { State = new(newest, BasedOn: 0, ZnodeCount: -1, State?.Layout ?? default, State?.InheritsRootAcl ?? false) }
            : this;
    }

    private static long NumberOf(string name) => int.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : 0;
}

[JsonSerializable(typeof(HistoryState))]
[JsonSerializable(typeof(HistoryEntry))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
internal sealed partial class HistoryJson : JsonSerializerContext
{
    /// <returns>Null if the data is damaged.</returns>
    public static T? TryRead<T>(Znode? znode, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return znode is null ? null : JsonSerializer.Deserialize(znode.Data.Span, type);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
