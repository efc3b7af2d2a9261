using System.Diagnostics;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Runtime.Clients;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Traffic;

/// <summary>Four-letter commands that list every session, on a server with many sessions.</summary>
public sealed class DumpTests
{
    private const int Slice = 32 << 10;

    private static readonly int Sessions = TestScale.Of(3_000, 10_000, 10_000);

    [Theory]
    [InlineData("dump", 2)]
    [InlineData("cons", 1)]
    public void Thousands_of_sessions_are_listed_in_slices_while_other_clients_are_served(string word, int linesPerSession)
    {
        using TrafficDriver server = new(new TrafficLimits());
        ScriptedConnection[] clients = [.. Enumerable.Range(0, Sessions).Select(_ => server.Connect())];
        ScriptedConnection asker = server.Dial();
        asker.Transcript = new MemoryStream();
        using FrameBuffer ping = new();
        RawClient.WriteFrame(ping, WellKnownXid.Ping, OpCode.Ping, default(EmptyRecord));

        // The response must complete within the timeout for connections without a session.
        long start = Stopwatch.GetTimestamp();
        asker.Arrive(Encoding.ASCII.GetBytes(word));
        int iterations = 0;
        for (long before = 0; server.HasWaiting; before = asker.SentBytes)
        {
            ScriptedConnection other = clients[iterations++];
            long answered = other.SentBytes;
            other.Arrive(ping.WrittenSpan);
            server.RunIteration();
            Assert.True(other.SentBytes > answered, "An iteration that sends a slice must serve other clients too.");
            Assert.InRange(asker.SentBytes - before, 0, Slice + 1024);
        }

        Assert.True(Stopwatch.GetElapsedTime(start) < new TrafficLimits().SessionlessTimeout);
        Assert.True(asker.IsClosed);
        string answer = Encoding.UTF8.GetString(asker.Transcript.ToArray());
        Assert.InRange(iterations, answer.Length / Slice, (answer.Length / Slice) + 2);
        Assert.True(answer.Count(static c => c == '\n') >= linesPerSession * Sessions);
        foreach (ScriptedConnection client in clients)
            Assert.Contains($":{client.RemoteAddress.Port}", answer, StringComparison.Ordinal);
    }

    /// <summary>
    /// A listing grows with the number of connections. Without sharing, each client that does not read would hold its own copy until it
    /// times out.
    /// </summary>
    [Theory]
    [InlineData("cons")]
    [InlineData("stat")]
    [InlineData("dump")]
    public void Listings_buffered_for_slow_clients_are_shared_instead_of_copied_per_client(string word)
    {
        const int Askers = 50;
        using TrafficDriver server = new(new TrafficLimits());

        // Open enough connections that no response fits into one slice.
        for (int i = 0; i < 2_000; i++)
            server.Dial();
        List<ScriptedConnection> newcomers = [];
        List<ScriptedConnection> askers = [];
        for (int i = 0; i < Askers; i++)
        {
            newcomers.Add(server.Dial());
            ScriptedConnection asker = server.Dial();
            asker.Window = 0;
            asker.Transcript = new MemoryStream();
            asker.Arrive(Encoding.ASCII.GetBytes(word));
            server.RunAll();
            askers.Add(asker);
        }

        // Each listing contains the connections that existed when it was created, so the connection count identifies the listing.
        HashSet<int> lists = [];
        foreach (ScriptedConnection asker in askers)
        {
            asker.Take(int.MaxValue);
            server.RunAll();
            Assert.True(asker.IsClosed);
            string answer = Encoding.UTF8.GetString(asker.Transcript!.ToArray());
            lists.Add(newcomers.Count(one => answer.Contains($":{one.RemoteAddress.Port}", StringComparison.Ordinal)));
        }

        Assert.InRange(lists.Count, 2, Askers / 4);
    }
}
