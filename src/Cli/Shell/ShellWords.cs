using System.Text;

namespace Coordination.Cli.Shell;

/// <summary>A word of a shell line, without its quotes. <see cref="IsOpen"/> means that its closing quote is missing.</summary>
internal readonly record struct ShellWord(string Text, int Start, int End, bool IsOpen);

/// <summary>Splits a line into words with POSIX shell quoting rules, but without any expansion.</summary>
internal static class ShellWords
{
    public static List<ShellWord> Split(string line)
    {
        List<ShellWord> words = [];
        for (int i = 0; i < line.Length; i++)
        {
            if (!IsBlank(line[i]))
            {
                words.Add(ReadWord(line, i));
                i = words[^1].End;
            }
        }

        return words;
    }

    /// <summary>Escapes a word so that the interactive shell parses it back unchanged.</summary>
    public static string Escape(string word) =>
        string.Concat(word.Select(static (c, i) => IsSpecial(c) || (i == 0 && c is ('{' or '[')) ? $"\\{c}" : c.ToString()));

    private static ShellWord ReadWord(string line, int start)
    {
        // JSON that is typed without surrounding quotes keeps its own quotes and backslashes.
        bool isJson = line[start] is '{' or '[';
        var text = new StringBuilder();
        char quote = '\0';
        int i = start;
        for (; i < line.Length && (quote != '\0' || !IsBlank(line[i])); i++)
        {
            char c = line[i];
            char next = i + 1 < line.Length ? line[i + 1] : '\0';

            // A backslash before an ordinary character is kept, so that Windows file names work.
            if (c == '\\'
                && (quote == '\0' ? IsSpecial(next) || (i == start && next is ('{' or '[')) : quote == '"' && next is ('"' or '\\')))
                text.Append(line[++i]);
            else if (c == quote || (quote == '\0' && c is ('"' or '\'')))
                quote = c == quote ? '\0' : c;
            else
                text.Append(c);
        }

        return new(isJson ? line[start..i] : text.ToString(), start, i, quote != '\0');
    }

    private static bool IsBlank(char c) => c is ' ' or '\t';

    private static bool IsSpecial(char c) => c is ' ' or '\t' or '"' or '\'' or '\\';
}
