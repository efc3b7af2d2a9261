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
        ScriptedConnection requester = server.Dial();
        requester.Transcript = new MemoryStream();
        using FrameBuffer ping = new();
        RawClient.WriteFrame(ping, WellKnownXid.Ping, OpCode.Ping, default(EmptyRecord));

        // The response must complete within the timeout for connections without a session.
        long start = Stopwatch.GetTimestamp();
        requester.Arrive(Encoding.ASCII.GetBytes(word));
        int iterations = 0;
        for (long before = 0; server.HasWaiting; before = requester.SentBytes)
        {
            ScriptedConnection other = clients[iterations++];
            long answered = other.SentBytes;
            other.Arrive(ping.WrittenSpan);
            server.RunIteration();
            Assert.True(other.SentBytes > answered, "An iteration that sends a slice must serve other clients too.");
            Assert.InRange(requester.SentBytes - before, 0, Slice + 1024);
        }

        Assert.True(Stopwatch.GetElapsedTime(start) < new TrafficLimits().SessionlessTimeout);
        Assert.True(requester.IsClosed);
        string response = Encoding.UTF8.GetString(requester.Transcript.ToArray());
        Assert.InRange(iterations, response.Length / Slice, (response.Length / Slice) + 2);
        Assert.True(response.Count(static c => c == '\n') >= linesPerSession * Sessions);
        foreach (ScriptedConnection client in clients)
            Assert.Contains($":{client.RemoteAddress.Port}", response, StringComparison.Ordinal);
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
        const int Requesters = 50;
        using TrafficDriver server = new(new TrafficLimits());

        // Open enough connections that no response fits into one slice.
        for (int i = 0; i < 2_000; i++)
            server.Dial();
        List<ScriptedConnection> newcomers = [];
        List<ScriptedConnection> requesters = [];
        for (int i = 0; i < Requesters; i++)
        {
            newcomers.Add(server.Dial());
            ScriptedConnection requester = server.Dial();
            requester.Window = 0;
            requester.Transcript = new MemoryStream();
            requester.Arrive(Encoding.ASCII.GetBytes(word));
            server.RunAll();
            requesters.Add(requester);
        }

        // Each listing contains the connections that existed when it was created, so the connection count identifies the listing.
        HashSet<int> lists = [];
        foreach (ScriptedConnection requester in requesters)
        {
            requester.Take(int.MaxValue);
            server.RunAll();
            Assert.True(requester.IsClosed);
            string response = Encoding.UTF8.GetString(requester.Transcript!.ToArray());
            lists.Add(newcomers.Count(one => response.Contains($":{one.RemoteAddress.Port}", StringComparison.Ordinal)));
        }

        Assert.InRange(lists.Count, 2, Requesters / 4);
    }
}
