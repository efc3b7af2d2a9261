using Coordination.Server.Replication;
using Coordination.Server.Watches;

namespace Coordination.Server.Admin;

/// <summary>
/// The commands <c>wchc</c> and <c>wchp</c>: every data watch, by session and by path. There can be millions, so the lists are not copied.
/// A reply can therefore reflect changes that happen while it is being sent.
/// </summary>
internal static class WatchCommands
{
    public static IEnumerable<string> ByConnection(CommandContext context) => PathsBySession(context)
        .SelectMany(static pair => pair.Paths.Select(static path => $"\t{path}\n").Prepend($"0x{pair.Session:x}\n")).Append("\n");

    public static IEnumerable<string> ByPath(CommandContext context) => SessionsByPath(context)
        .SelectMany(static pair => pair.Sessions.Select(static session => $"\t0x{session:x}\n").Prepend($"{pair.Path}\n")).Append("\n");

    public static IEnumerable<(long Session, IEnumerable<string> Paths)> PathsBySession(CommandContext context)
    {
        WatchTable watches = context.Watches;
        foreach (ClientLink link in context.Links.Where(static link => link.DataWatches.Count > 0).ToArray())
        {
            if (watches.DataEntriesOf(link) is { Length: > 0 } entries)
                yield return (link.SessionId, entries.Select(entry => watches.DataPathAt(entry, link)).OfType<string>());
        }
    }

    public static IEnumerable<(string Path, List<long> Sessions)> SessionsByPath(CommandContext context)
    {
        List<Watcher> watchers = [];
        for (int slot = 1; slot < context.Watches.DataPathSlots; slot++)
        {
            watchers.Clear();
            if (context.Watches.DataPathAt(slot, watchers) is { } path)
                yield return (path, watchers.ConvertAll(static watcher => ((ClientLink)watcher).SessionId));
        }
    }
}
