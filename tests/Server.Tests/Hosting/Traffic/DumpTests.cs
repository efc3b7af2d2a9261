using System.Diagnostics;
using System.Text;
using Coordination.Protocol;
using Coordination.Server.Runtime.Clients;
using Coordination.Testing;

namespace Coordination.Server.Tests.Hosting.Traffic;

/// <summary>The words that list every session, asked of a server with many.</summary>
public sealed class DumpTests
{
    private const int Slice = 32 << 10;

    private static readonly int Sessions = ProofScale.Of(3_000, 10_000, 10_000);

    [Theory]
    [InlineData("dump", 2)]
    [InlineData("cons", 1)]
    public void Thousands_of_sessions_are_told_in_slices_between_which_others_are_served(string word, int linesPerSession)
    {
        using TrafficDriver server = new(new TrafficLimits());
        ScriptedConnection[] clients = [.. Enumerable.Range(0, Sessions).Select(_ => server.Connect())];
        ScriptedConnection asker = server.Dial();
        asker.Transcript = new MemoryStream();
        using FrameBuffer ping = new();
        RawClient.WriteFrame(ping, WellKnownXid.Ping, OpCode.Ping, default(EmptyRecord));

        // What connections without a session may live is what an answer may take; it must be done far within it.
        long start = Stopwatch.GetTimestamp();
        asker.Arrive(Encoding.ASCII.GetBytes(word));
        int turns = 0;
        for (long before = 0; server.HasWaiting; before = asker.SentBytes)
        {
            ScriptedConnection other = clients[turns++];
            long answered = other.SentBytes;
            other.Arrive(ping.WrittenSpan);
            server.Turn();
            Assert.True(other.SentBytes > answered, "a turn with a slice serves others as well");
            Assert.InRange(asker.SentBytes - before, 0, Slice + 1024);
        }

        Assert.True(Stopwatch.GetElapsedTime(start) < new TrafficLimits().SessionlessTimeout);
        Assert.True(asker.IsClosed);
        string answer = Encoding.UTF8.GetString(asker.Transcript.ToArray());
        Assert.InRange(turns, answer.Length / Slice, (answer.Length / Slice) + 2);
        Assert.True(answer.Count(static c => c == '\n') >= linesPerSession * Sessions);
        foreach (ScriptedConnection client in clients)
            Assert.Contains($":{client.RemoteAddress.Port}", answer, StringComparison.Ordinal);
    }

    /// <summary>A list has a place for every connection, and whoever does not read would hold his own for as long as he may stay.</summary>
    [Theory]
    [InlineData("cons")]
    [InlineData("stat")]
    [InlineData("dump")]
    public void Many_who_ask_and_do_not_read_share_a_few_lists(string word)
    {
        const int Askers = 50;
        using TrafficDriver server = new(new TrafficLimits());

        // So many that no answer fits into one slice.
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

        // Each list tells of those who had come when it was made.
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
