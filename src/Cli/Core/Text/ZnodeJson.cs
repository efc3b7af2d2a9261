using System.Text.Json.Serialization;
using Coordination.Protocol;

namespace Coordination.Cli;

/// <summary>A znode in JSON output. Text data is in <see cref="Value"/>, and binary data in <see cref="Base64"/>.</summary>
internal sealed record ZnodeJson(string Path)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [JsonPropertyOrder(-1)]
    public string? Event { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Name { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Value { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Base64 { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Acl { get; init; }

    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public StatJson? Stat { get; init; }

    public ZnodeJson WithValue(ReadOnlyMemory<byte> data) =>
        SafeText.AsText(data.Span) is { } text ? this with { Value = text } : this with { Base64 = Convert.ToBase64String(data.Span) };

    public ZnodeJson WithStat(ZnodeStat stat) => this with { Stat = new(stat) };
}

/// <summary>A stat in JSON output, with ZooKeeper's field names.</summary>
internal sealed class StatJson(ZnodeStat stat)
{
    public string Czxid => Formats.Hex(stat.Czxid);

    public string Mzxid => Formats.Hex(stat.Mzxid);

    public string Pzxid => Formats.Hex(stat.Pzxid);

    public string Ctime => Formats.Time(DateTimeOffset.FromUnixTimeMilliseconds(stat.Ctime));

    public string Mtime => Formats.Time(DateTimeOffset.FromUnixTimeMilliseconds(stat.Mtime));

    public int Version => stat.Version;

    public int Cversion => stat.Cversion;

    public int Aversion => stat.Aversion;

    public string? EphemeralOwner => stat.EphemeralOwner == 0 ? null : Formats.Hex(stat.EphemeralOwner);

    public int DataLength => stat.DataLength;

    public int NumChildren => stat.NumChildren;
}
