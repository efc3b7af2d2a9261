using System.Text.Json;
using System.Text.Json.Serialization;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <param name="Name">The partition, or <see cref="FailureTracker.Term"/>.</param>
/// <param name="Exception">The type of the latest exception. Its message is never stored, because it can contain a secret.</param>
internal sealed record FailureEntry(string Name, string Exception, DateTimeOffset Since);

/// <summary>The stored report of one instance about one elected service or partitioner.</summary>
/// <param name="Path">The path of the recipe, relative to the chroot that has the report.</param>
/// <param name="Count">The number of failures, including those for which there is no room.</param>
internal sealed record FailureRecord(string Path, string Instance, int Count, FailureEntry[] Failures)
{
    public const int MaxBytes = 4096;

    private const int MaxEntries = 64;
    private const int ShortText = 100;

    // Every release skips a child of the status znode whose name is not an escaped path.
    private const string DirectoryName = "failing-work";

    public static ZnodePath DirectoryIn(ZnodePath chroot) => chroot / RolloutPaths.Status / DirectoryName;

    public static bool IsReport(ZnodePath path) => !path.IsRoot && path.Parent is { Name: DirectoryName } parent && parent.Parent.Name == RolloutPaths.Status;

    /// <summary>Returns null if the data is not a report.</summary>
    public static FailureRecord? Read(ReadOnlySpan<byte> data)
    {
        try
        {
            FailureRecord? read = data.Length > MaxBytes ? null : JsonSerializer.Deserialize(data, FailureJson.Default.FailureRecord);
            return read is { Failures.Length: > 0 } && read.Count >= read.Failures.Length && ZnodePath.Violation(read.Path) is null
                && Array.TrueForAll(read.Failures, static entry => entry is not null) ? read : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Keeps as many failures as fit. Texts are shortened only if not even one does.</summary>
    public byte[] ToBytes()
    {
        FailureEntry first = Failures[0];
        return Enumerable.Range(1, Math.Min(Failures.Length, MaxEntries)).Reverse()
            .Select(count => this with { Failures = Failures[..count] })
            .Append(new(Path, Shorten(Instance), Count, [new(Shorten(first.Name), Shorten(first.Exception), first.Since)]))
            .Select(static record => JsonSerializer.SerializeToUtf8Bytes(record, FailureJson.Default.FailureRecord))
            .FirstOrDefault(static data => data.Length <= MaxBytes)
            ?? throw new InvalidOperationException("The path is too long for a report of 4 KiB.");
    }

    private static string Shorten(string text) => text.Length <= ShortText ? text : $"{text[..ShortText]}…";
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(FailureRecord))]
internal sealed partial class FailureJson : JsonSerializerContext;
