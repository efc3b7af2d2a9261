using System.Globalization;

namespace Coordination.Protocol.Tests.Quorum;

/// <summary>A message between two members of an Apache ensemble. Golden/Quorum/README.md describes the recording.</summary>
/// <param name="Opener">The member that opened the connection.</param>
/// <param name="Acceptor">The member that accepted it.</param>
/// <param name="Connection">The connection's number in the recording.</param>
/// <param name="ToAcceptor">Whether the message was sent to the acceptor.</param>
/// <param name="What">A type of packet, <c>SnapshotStream</c>, <c>Greeting</c>, or the state in a notification.</param>
/// <param name="Number">The zxid, or the version of a greeting.</param>
/// <param name="Bytes">The complete message.</param>
internal sealed record RecordedItem(int Opener, int Acceptor, int Connection, bool ToAcceptor, string What, long Number, byte[] Bytes)
{
    public override string ToString() => $"{Opener} {(ToAcceptor ? '>' : '<')} {Acceptor} {What} {Number:x}";
}

internal static class Recording
{
    private static readonly string Folder = Path.Combine(AppContext.BaseDirectory, "Golden", "Quorum");

    public static TheoryData<string> Learners => Names("learners");

    public static TheoryData<string> Elections => Names("elections");

    public static IReadOnlyList<RecordedItem> Read(string name)
    {
        byte[] bytes = File.ReadAllBytes(Path.Combine(Folder, name + ".bin"));
        var items = new List<RecordedItem>();
        int end = 0;
        foreach (string line in File.ReadLines(Path.Combine(Folder, name + ".txt")).Where(line => !line.StartsWith('#')))
        {
            string[] fields = line.Split(' ');
            int offset = Number(fields[6]);
            Assert.Equal(end, offset);
            end = offset + Number(fields[7]);
            items.Add(new(Number(fields[0]), Number(fields[1]), Number(fields[2]), fields[3] == ">", fields[4],
                long.Parse(fields[5], CultureInfo.InvariantCulture), bytes[offset..end]));
        }

        Assert.Equal(bytes.Length, end);
        Assert.NotEmpty(items);
        return items;
    }

    public static string Text(string file) => File.ReadAllText(Path.Combine(Folder, file));

    /// <summary>Groups a recording's messages by connection and direction.</summary>
    public static IEnumerable<IReadOnlyList<RecordedItem>> Streams(string name) =>
        Read(name).GroupBy(item => (item.Connection, item.ToAcceptor)).Select(group => group.ToArray());

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static TheoryData<string> Names(string kind) =>
    [
        .. Directory.EnumerateFiles(Folder, $"*-{kind}.bin").Select(file => Path.GetFileNameWithoutExtension(file)).Order(StringComparer.Ordinal),
    ];
}
