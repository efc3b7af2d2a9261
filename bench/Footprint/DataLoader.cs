using System.Globalization;
using System.Net;

namespace Coordination.Bench.Footprint;

/// <summary>Fills a server with znodes or watches.</summary>
internal static class DataLoader
{
    private const int Creators = 4;
    private static readonly byte[] Value = [.. Enumerable.Range(0, 100).Select(static i => (byte)('a' + (i % 26)))];

    /// <summary>Creates children of one parent, starting with /bench/0000000000.</summary>
    public static void OneParent(IPEndPoint server, int count)
    {
        using (var session = new BulkSession(server))
        {
            session.Create("/bench", []);
            session.Finish();
        }

        Parallel.For(0, Creators, part =>
        {
            using var creator = new BulkSession(server);
            for (int i = part; i < count; i += Creators)
                creator.Create(UnderOneParent(i), Value);
            creator.Finish();
        });
    }

    public static string UnderOneParent(int number) => string.Create(CultureInfo.InvariantCulture, $"/bench/{number:0000000000}");

    /// <summary>Sets watches from every session. <paramref name="path"/> returns the path for a session index and a watch index.</summary>
    public static void Watch(IReadOnlyList<BulkSession> sessions, int each, Func<int, int, string> path)
    {
        for (int i = 0; i < sessions.Count; i++)
        {
            for (int j = 0; j < each; j++)
                sessions[i].Watch(path(i, j));
            sessions[i].Finish();
            if (i % 10 == 9)
                Ping(sessions);
        }
    }

    public static void Ping(IReadOnlyList<BulkSession> sessions)
    {
        foreach (BulkSession session in sessions)
            session.Ping();
    }
}
