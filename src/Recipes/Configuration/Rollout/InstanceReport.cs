using System.Text.Json;
using System.Text.Json.Serialization;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>The status report of an application instance, stored in its ephemeral znode.</summary>
/// <param name="Zxids">
/// For each subtree that the source reads, by its path relative to the root: the <see cref="SourceProgress.ZxidOf"/> of its newest znode, or 0 if the
/// subtree does not exist.
/// </param>
/// <param name="Rejection">Why the instance rejected the configuration, or null. It never contains a configuration value.</param>
/// <param name="ReadFailed">Whether the rejection is a failure to read the znodes, so that <c>Zxids</c> describes an earlier read.</param>
internal sealed record InstanceReport(
    string Application,
    string Host,
    int ProcessId,
    ConfigurationLayout Layout,
    IReadOnlyDictionary<string, long> Zxids,
    string? Rejection = null,
    bool ReadFailed = false,
    IReadOnlyList<ConfigurationWarning?>? Warnings = null)
{
    public const int MaxListed = 50;
    public const int MaxChecked = 500;
    public const int MaxCauses = 10;
    private const int MaxCheckedLength = 200;

    public IReadOnlyList<string?>? NotChecked { get; init; }

    /// <summary>The changed keys from whose current value the instance has created options. Versions before 0.7.0 report none.</summary>
    public IReadOnlyList<string?>? Checked { get; init; }

    /// <summary>The options that rejected the stored values, if all other options have accepted them.</summary>
    public IReadOnlyList<string?>? HeldBack { get; init; }

    /// <summary>The options that are rejected because of another root. Versions before 0.9.0 report none.</summary>
    public IReadOnlyList<string?>? RejectedElsewhere { get; init; }

    public long? LastGoodZxid { get; init; }

    /// <summary>What this root contributes to each rejection. Versions before 0.11.0 report none.</summary>
    public IReadOnlyList<RejectionCause?>? Causes { get; init; }

    public string? LostSubscriber { get; init; }

    /// <summary>The options whose subscribers lack the current values. Versions before 0.12.0 report none.</summary>
    public IReadOnlyList<SubscriberDelay?>? Subscribers { get; init; }

    /// <summary>The keys whose stored value is not in use, or null if they are not known, as in versions before 0.12.0.</summary>
    public IReadOnlyList<KeyNote?>? Notes { get; init; }

    /// <summary>Whether some notes did not fit into the report.</summary>
    public bool OmitsNotes { get; init; }

    /// <summary>Whether the instance writes this report again if it is deleted. Versions before 0.12.0 do not.</summary>
    public bool IsSelfRestoring { get; init; }

    /// <inheritdoc cref="PrintableText.Clean"/>
    public static string Clean(string text) => PrintableText.Clean(text);

    /// <summary>Limits the number and the length of warnings, so that they are safe to store and to print.</summary>
    public static ConfigurationWarning[] Clean(IEnumerable<ConfigurationWarning?>? warnings)
    {
        ConfigurationWarning[] all = [.. warnings?.OfType<ConfigurationWarning>() ?? []];
        if (all.Length > MaxListed)
            all = [.. all[..(MaxListed - 1)], new("", Invariant($"The instance's log has {all.Length - MaxListed + 1} more warnings."))];
        return [.. all.Select(static warning => new ConfigurationWarning(Clean(warning.Key), Clean(warning.Message)))];
    }

    public static string[] Clean(IEnumerable<string?>? keys) => [.. keys?.OfType<string>().Take(MaxListed).Select(Clean) ?? []];

    public static RejectionCause[] Clean(IEnumerable<RejectionCause?>? causes) => [.. causes?.OfType<RejectionCause>().Take(MaxCauses)
        .Select(static cause => cause with { Keys = [.. cause.Keys.OfType<string>().Take(MaxChecked).Select(Clean)] }) ?? []];

    /// <summary>Limits the checked keys. It omits a key instead of shortening it, because the result could match another key.</summary>
    public static string[] CleanChecked(IEnumerable<string?>? keys) =>
        [.. keys?.OfType<string>().Where(static key => key.Length <= MaxCheckedLength && !key.Any(char.IsControl)).Take(MaxChecked) ?? []];

    /// <returns>Null if the data is not a report.</returns>
    public static InstanceReport? TryParse(ReadOnlySpan<byte> data)
    {
        try
        {
            InstanceReport? report = JsonSerializer.Deserialize(data, InstanceReportJson.Default.InstanceReport);
            return report is { Zxids.Count: > 0 } && report.Zxids.Keys.All(static path => ZnodePath.Violation(path) is null) ? report : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Avoids the serializer, whose first use would add to the start of every application.</summary>
    public byte[] ToJson()
    {
        using var stream = new MemoryStream();
        using var json = new Utf8JsonWriter(stream);
        json.WriteStartObject();
        json.WriteString("application", Application);
        json.WriteString("host", Host);
        json.WriteNumber("processId", ProcessId);
        json.WriteNumber("layout", (int)Layout);
        json.WriteStartObject("zxids");
        foreach (string subtree in Zxids.Keys)
            json.WriteNumber(subtree, Zxids[subtree]);
        json.WriteEndObject();
        json.WriteString("rejection", Rejection is null ? null : Clean(Rejection));
        json.WriteBoolean("readFailed", ReadFailed);
        json.WriteBoolean("isSelfRestoring", true);
        WriteList("warnings", Clean(Warnings), warning => JsonSerializer.Serialize(json, warning, InstanceReportJson.Default.ConfigurationWarning));
        WriteList("notChecked", Clean(NotChecked), json.WriteStringValue);
        WriteList("checked", CleanChecked(Checked), json.WriteStringValue);
        WriteList("heldBack", Clean(HeldBack), json.WriteStringValue);
        WriteList("rejectedElsewhere", Clean(RejectedElsewhere), json.WriteStringValue);
        WriteList("causes", Clean(Causes), cause => JsonSerializer.Serialize(json, cause, InstanceReportJson.Default.RejectionCause));
        json.WriteString("lostSubscriber", LostSubscriber);
        WriteList("subscribers", [.. Subscribers?.Take(MaxListed) ?? []], delay => JsonSerializer.Serialize(json, delay, InstanceReportJson.Default.SubscriberDelay!));
        if (Notes is not null)
        {
            KeyNote[] notes = [.. Notes.OfType<KeyNote>().Where(static note => note.Key.Length <= MaxCheckedLength).Take(MaxChecked)];
            WriteList("notes", notes, note => JsonSerializer.Serialize(json, note with { By = Clean(note.By) }, InstanceReportJson.Default.KeyNote));
            json.WriteBoolean("omitsNotes", notes.Length < Notes.Count);
        }

        if (LastGoodZxid is { } zxid)
            json.WriteNumber("lastGoodZxid", zxid);
        json.WriteEndObject();
        json.Flush();
        return stream.ToArray();

        void WriteList<T>(string name, T[] items, Action<T> write)
        {
            json.WriteStartArray(name);
            Array.ForEach(items, write);
            json.WriteEndArray();
        }
    }
}

/// <param name="Options">The rejected options, or an empty string if the source rejects the values.</param>
/// <param name="Keys">The keys of this root that the options read, and that have changed since they last worked.</param>
/// <param name="IsInvalid">Whether a conversion or a validation failed, and no key of another root can be the cause.</param>
internal sealed record RejectionCause(string Options, IReadOnlyList<string> Keys, bool IsInvalid);

/// <param name="Zxid">The last change to the keys that the options read.</param>
/// <param name="IsPending">Whether a delivery is in progress, so that the next report can differ.</param>
internal sealed record SubscriberDelay(string Message, long Zxid, bool IsPending);

/// <summary>Why an instance does not use the stored value of a key, or of the keys in a section. It never contains a value.</summary>
/// <param name="By">Names the source or the options.</param>
/// <param name="Zxid">Since when options have been held back.</param>
internal sealed record KeyNote(string Key, KeyNoteKind Kind, string By, long Zxid = 0);

/// <summary>Reports store these numbers.</summary>
internal enum KeyNoteKind
{
    None = 0,
    Overridden = 1,
    Misspelled = 2,
    HeldBack = 3,
    Undelivered = 4,

    /// <summary>The key is not stored, and a stored list element hides its local value.</summary>
    Hidden = 5,
}

[JsonSerializable(typeof(InstanceReport))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
internal sealed partial class InstanceReportJson : JsonSerializerContext;
