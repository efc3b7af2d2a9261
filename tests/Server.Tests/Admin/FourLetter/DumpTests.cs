using System.Diagnostics;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Runtime.Clients;
using Coordination.Server.Tests.Runtime.Clients;
using Coordination.Testing;

namespace Coordination.Server.Tests.Admin.FourLetter;

public sealed class DumpTests
{
    private const int Slice = 32 << 10;

    private static readonly int Sessions = TestScale.Of(3_000, 10_000, 10_000);

    [Theory]
    [InlineData("dump", 2)]
    [InlineData("cons", 1)]
    public void A_long_session_list_is_sent_over_several_event_loop_iterations_so_that_other_clients_are_served(string word, int linesPerSession)
    {
        using TrafficDriver server = new(new TrafficLimits());
        ScriptedConnection[] clients = [.. Enumerable.Range(0, Sessions).Select(_ => server.Connect())];
        ScriptedConnection requester = server.Dial();
        requester.Transcript = new MemoryStream();
        using FrameBuffer ping = new();
        RawClient.WriteFrame(ping, WellKnownXid.Ping, OpCode.Ping, default(EmptyRecord));

        // The server closes connections without a session after SessionlessTimeout, so the response must be complete by then.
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

    /// <summary>A listing has a line per connection, so a separate copy for each slow client would need quadratic memory.</summary>
    [Theory]
    [InlineData("cons")]
    [InlineData("stat")]
    [InlineData("dump")]
    public void Slow_clients_share_buffered_connection_listings_instead_of_getting_one_copy_each(string word)
    {
        const int Requesters = 50;
        using TrafficDriver server = new(new TrafficLimits());

        // Open so many connections that each response takes several loop iterations.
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

        // The test opened one more connection before each request, so two responses have the same number of connections only if the server
        // sent both from the same buffered listing.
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
