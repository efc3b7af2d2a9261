namespace Coordination.Testing;

/// <summary>A system call as strace prints it, with the thread that made it.</summary>
public sealed record SystemCall(string Thread, string Text)
{
    public bool IsSync => Is("fsync") || Is("fdatasync");

    /// <summary>The file of the first descriptor among the arguments.</summary>
    public string File => Text.Split('<', '>') is [_, var file, ..] ? file : "";

    /// <summary>The paths that a rename or mkdir call names.</summary>
    public IReadOnlyList<string> Paths => [.. Text.Split('"').Where(static (_, index) => index % 2 == 1)];

    /// <summary>Whether the call has this name or is a variant of it, such as <c>renameat</c>.</summary>
    public bool Is(string name) => Text.StartsWith(name, StringComparison.Ordinal);

    public bool Mentions(string text) => Text.Contains(text, StringComparison.Ordinal);
}

/// <summary>Records a program's writes and fsyncs with strace.</summary>
public static class SystemCallTrace
{
    /// <summary>The arguments for strace that precede the program.</summary>
    public static string[] Arguments(string output) =>
    [
        "-f", "--seccomp-bpf", "-qq", "-y", "-s", "256", "-o", output, "-e", "signal=none",
        "-e", "trace=/^(p?write|send|rename|mkdir|fsync|fdatasync)",
    ];

    /// <summary>Reads the calls in order. An fsync counts from its return, and any other call from its start.</summary>
    public static async Task<SystemCall[]> ReadAsync(string output)
    {
        List<SystemCall> calls = [];
        Dictionary<string, SystemCall> syncing = new(StringComparer.Ordinal);
        foreach (string line in await File.ReadAllLinesAsync(output, CurrentTest.Cancellation))
        {
            if (line.Split(' ', 2, StringSplitOptions.TrimEntries) is not [var thread, var text])
                continue;

            SystemCall call = new(thread, text);
            if (call.IsSync && call.Mentions("<unfinished"))
                syncing[thread] = call;
            else if (!call.Is("<..."))
                calls.Add(call);
            else if (syncing.Remove(thread, out SystemCall? finished))
                calls.Add(finished);
        }

        return [.. calls];
    }
}
