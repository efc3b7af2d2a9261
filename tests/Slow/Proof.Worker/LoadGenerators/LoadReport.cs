using System.Text.Json;

namespace Coordination.Proof.Worker.LoadGenerators;

/// <summary>
/// The result of a group of misbehaving connections. The durations are the lifetimes of the connections that the server closed.
/// </summary>
internal sealed record LoadReport(
    string Kind, int Opened, int Unopened, int EndedByServer, TimeSpan Shortest, TimeSpan Median, TimeSpan Longest)
{
    /// <summary>The prefix of an output line that contains a report.</summary>
    public const string Prefix = "crowd ";

    /// <summary>The number of connections that were still open at the timeout.</summary>
    public int Left => Opened - EndedByServer;

    public string ToLine() => Prefix + JsonSerializer.Serialize(this);

    public static LoadReport FromLine(string line) => JsonSerializer.Deserialize<LoadReport>(line[Prefix.Length..])!;

    public override string ToString() =>
        $"{Kind}: {Opened} opened, {EndedByServer} ended by the server after {Shortest.TotalSeconds:f1}/{Median.TotalSeconds:f1}/{Longest.TotalSeconds:f1} s"
        + $" (min/median/max), {Left} left, {Unopened} not opened";
}
