using System.Diagnostics;
using System.Globalization;

namespace Coordination.Cli.Recipes;

/// <summary>A process on this machine.</summary>
/// <param name="Started">Its start time in any format, which distinguishes the process from a later one with the same ID.</param>
/// <param name="HasEnded">Whether it is a zombie: it has exited, but its parent has not yet collected its exit code.</param>
internal sealed record ProcessEntry(int Id, int Parent, string Started, bool HasEnded);

/// <summary>Lists the processes on Linux and macOS.</summary>
internal static class ProcessTable
{
    private const int StartTimeField = 19;

    public static List<ProcessEntry> Read() => OperatingSystem.IsLinux() ? ReadProc() : ReadPs();

    /// <summary>Returns the processes that match, and all their descendants.</summary>
    public static List<ProcessEntry> TreesOf(List<ProcessEntry> table, Predicate<ProcessEntry> isRoot)
    {
        ILookup<int, ProcessEntry> children = table.ToLookup(static entry => entry.Parent);
        List<ProcessEntry> found = table.FindAll(isRoot);
        HashSet<ProcessEntry> seen = [.. found];
        for (int i = 0; i < found.Count; i++)
            found.AddRange(children[found[i].Id].Where(seen.Add));
        return found;
    }

    private static List<ProcessEntry> ReadProc()
    {
        List<ProcessEntry> table = [];
        foreach (string folder in Directory.EnumerateDirectories("/proc"))
        {
            if (!int.TryParse(Path.GetFileName(folder), CultureInfo.InvariantCulture, out int id))
                continue;

            try
            {
                // Parse the fields after the last ')'. The program name before them is in parentheses and may contain any character.
                string stat = File.ReadAllText(Path.Combine(folder, "stat"));
                if (stat[(stat.LastIndexOf(')') + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries) is { Length: > StartTimeField } fields)
                    table.Add(new(id, int.Parse(fields[1], CultureInfo.InvariantCulture), fields[StartTimeField], fields[0] is "Z" or "X"));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The process has ended, or belongs to another user.
            }
        }

        return table;
    }

    private static List<ProcessEntry> ReadPs()
    {
        string[] arguments = ["-A", "-o", "pid=", "-o", "ppid=", "-o", "stat=", "-o", "lstart="];
        var start = new ProcessStartInfo("/bin/ps", arguments) { RedirectStandardOutput = true, UseShellExecute = false };
        using Process ps = Process.Start(start)!;
        return
        [
            .. from line in ps.StandardOutput.ReadToEnd().Split('\n')
               let fields = line.Split(' ', 4, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
               where fields.Length == 4
               let id = int.Parse(fields[0], CultureInfo.InvariantCulture)
               select new ProcessEntry(id, int.Parse(fields[1], CultureInfo.InvariantCulture), fields[3], fields[2][0] == 'Z'),
        ];
    }
}
