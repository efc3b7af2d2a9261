using System.Text;

namespace Coordination.Cli.Certificates;

/// <summary>Writes private keys, and keeps them out of Git. Only the keys are ignored, because their folder may be the user's own.</summary>
internal static class KeyFile
{
    public static void Replace(string file, string pem)
    {
        Ignore(file);
        PrivateFile.Replace(file, pem);
    }

    /// <summary>Returns the lines of a .gitignore. They also match the temporary files of an interrupted write.</summary>
    public static string Patterns(params IEnumerable<string> names) =>
        string.Concat(names.Select(static name => $"/{string.Concat(name.Select(static c => c is '\\' or '[' or '*' or '?' ? $"\\{c}" : $"{c}"))}*\n"));

    /// <summary>Adds a file to the .gitignore beside it.</summary>
    public static void Ignore(string file)
    {
        string directory = Path.GetDirectoryName(file)!;
        (string list, string pattern) = (Path.Combine(directory, ".gitignore"), Patterns(Path.GetFileName(file)));
        try
        {
            if (!File.Exists(list))
                PrivateFile.Write(list, pattern);
            else if (!File.ReadLines(list).Contains(pattern.TrimEnd('\n'), StringComparer.Ordinal))
                File.AppendAllBytes(list, Encoding.UTF8.GetBytes(File.ReadAllText(list) is "" or [.., '\n'] ? pattern : $"\n{pattern}"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A read-only .gitignore must not prevent a renewal.
        }
    }
}
