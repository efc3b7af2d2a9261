using System.Globalization;
using Coordination.Protocol;
using Coordination.Server.Replication;
using Coordination.Server.Runtime.Clients;
using Coordination.Server.Sessions;
using Coordination.Server.Tree;

namespace Coordination.Server.Admin;

/// <summary>The command <c>dump</c>: sessions and connections by expiry time, and the ephemeral znodes of each session.</summary>
internal static class SessionDumpCommand
{
    /// <summary>
    /// Returns the reply in Apache's format, as a lazy sequence that several connections can share. Sessions, connections and expiry times
    /// are copied by this call, but the ephemeral paths are read only as the sequence is enumerated.
    /// </summary>
    public static IEnumerable<string> Write(CommandContext context, ClientTraffic traffic)
    {
        ReplicaTime now = context.Now;
        long[] owners = context.State.Tree.Indexes.SessionsWithEphemerals();
        long sessionless = (long)context.Options.SessionlessTimeout.TotalMilliseconds;
        Entry<ConnectedClient>[] connections = Sorted(
            [.. traffic.Clients],
            client => client.Link.Session?.Bucket?.Deadline ?? Ceiling(client.AcceptedAt + sessionless, sessionless));

        // The reply is sent in slices, and a session's ephemeral znodes can change between slices, so copy all of its paths at once. Keep
        // the latest copy, which other connections that share this reply can reuse.
        (long Owner, List<string> Paths) last = (0, []);
        List<string> PathsOf(long owner) => last.Owner == owner ? last.Paths : (last = (owner, EphemeralsOf(context, owner))).Paths;

        return Sessions(context, now)
            .Append(string.Create(CultureInfo.InvariantCulture, $"ephemeral nodes dump:\nSessions with Ephemerals ({owners.Length}):\n"))
            .Concat(owners.SelectMany(owner => PathsOf(owner).Select(static path => $"\t{path}\n").Prepend($"0x{owner:x}:\n")))
            .Concat(Sets("Connections dump:\nConnections", now, connections, static client =>
                $"ip: {ConnectionCommands.TextOf(client.Connection.RemoteAddress)} sessionId: 0x{client.Link.SessionId:x}"));
    }

    /// <summary>Lists the sessions. A learner does not know when global sessions expire, so it lists their timeouts instead.</summary>
    private static IEnumerable<string> Sessions(CommandContext context, ReplicaTime now)
    {
        IEnumerable<string> text = ["SessionTracker dump:\n"];
        if (context.LocalSessions is { } local)
            text = text.Concat(SessionSets("Local Session", now, [.. local]));
        Session[] sessions = context.State.Sessions.Ordered();
        if (context.Ensemble is null or { Status.State: PeerState.Leading })
            return text.Concat(SessionSets(context.LocalSessions is null ? "Session" : "Global Session", now, sessions));

        return text.Append(string.Create(CultureInfo.InvariantCulture, $"Global Sessions({sessions.Length}):\n"))
            .Concat(sessions.Select(static session =>
                string.Create(CultureInfo.InvariantCulture, $"0x{session.Id:x}\t{session.TimeoutMilliseconds}ms\n")));
    }

    private static IEnumerable<string> SessionSets(string title, ReplicaTime now, Session[] sessions) =>
        Sets(title, now, Sorted(sessions, static session => session.Bucket?.Deadline ?? 0), static session => $"0x{session.Id:x}");

    private static Entry<T>[] Sorted<T>(T[] elements, Func<T, long> deadline)
    {
        Entry<T>[] entries = Array.ConvertAll(elements, element => new Entry<T>(deadline(element), element));
        Array.Sort(entries, static (left, right) => left.Deadline.CompareTo(right.Deadline));
        return entries;
    }

    private static long Ceiling(long time, long grid) => ((time / grid) + 1) * grid;

    public static List<string> EphemeralsOf(CommandContext context, long owner)
    {
        List<string> paths = [];
        foreach (Znode znode in context.State.Tree.Indexes.EphemeralsOf(owner))
            paths.Add(znode.Path);
        return paths;
    }

    private static IEnumerable<string> Sets<T>(string title, ReplicaTime now, Entry<T>[] entries, Func<T, string> describe)
    {
        int sets = entries.Zip(entries.Skip(1)).Count(static pair => pair.First.Deadline != pair.Second.Deadline) + (entries.Length > 0 ? 1 : 0);
        yield return string.Create(CultureInfo.InvariantCulture, $"{title} Sets ({sets})/({entries.Length}):\n");
        for (int first = 0; first < entries.Length;)
        {
            long deadline = entries[first].Deadline;
            int end = first;
            while (end < entries.Length && entries[end].Deadline == deadline)
                end++;

            DateTimeOffset at = DateTimeOffset.FromUnixTimeMilliseconds(now.WallMilliseconds + deadline - now.MonotonicMilliseconds);
            yield return string.Create(CultureInfo.InvariantCulture, $"{end - first} expire at {at:ddd MMM dd HH:mm:ss} UTC {at:yyyy}:\n");
            for (; first < end; first++)
                yield return $"\t{describe(entries[first].Element)}\n";
        }
    }

    private readonly record struct Entry<T>(long Deadline, T Element);
}
