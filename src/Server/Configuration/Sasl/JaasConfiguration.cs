using System.Text;
using Coordination.Protocol;

namespace Coordination.Server.Configuration;

/// <summary>
/// A parsed JAAS file: <c>Section { module flag key="value" ...; };</c>. Messages quote only the names of sections, modules and options,
/// because option values are passwords.
/// </summary>
internal sealed class JaasConfiguration
{
    private readonly List<JaasLoginModule> _modules = [];

    /// <summary>The unusable values. They count only in a section that the server reads, because Java programs can share the file.</summary>
    private readonly List<(string Section, string Message)> _problems = [];

    /// <summary>Reads and parses a file.</summary>
    /// <param name="file">A path or a <c>file:</c> URL.</param>
    /// <param name="properties">The values to substitute for <c>${name}</c> in module options.</param>
    /// <exception cref="ServerConfigurationException">The file cannot be read or is not a JAAS file.</exception>
    public static JaasConfiguration Load(string file, IReadOnlyDictionary<string, string>? properties = null)
    {
        // Java allows java.security.auth.login.config==file, meaning "only this file", so the value can start with '='.
        file = PathOf(file.TrimStart('='));
        string text = ServerConfiguration.ReadUncheckedText(file, $"Cannot read the JAAS file '{file}' (java.security.auth.login.config)");
        return Parse(text, file, properties);
    }

    /// <summary>Converts a <c>file:</c> URL, which Java accepts for a JAAS file or a keytab, to a path.</summary>
    public static string PathOf(string name)
    {
        if (!name.StartsWith("file:", StringComparison.OrdinalIgnoreCase))
            return name;

        string path = Uri.UnescapeDataString(name[(name.AsSpan("file:".Length).StartsWith("///") ? "file://" : "file:").Length..]);
        bool hasDrive = OperatingSystem.IsWindows() && path is ['/', _, ':', ..];
        return hasDrive ? path[1..] : path;
    }

    public static JaasConfiguration Parse(string text, string file, IReadOnlyDictionary<string, string>? properties = null)
    {
        JaasConfiguration configuration = new();
        Tokenizer words = new(text, file);
        while (words.Next() is { } section)
        {
            // The server would take such a section for a missing one.
            if (SettingsFile.IsUnreadable(section))
                throw new ServerConfigurationException($"{words.Where}: the name of a section is not UTF-8. Save the file as UTF-8");

            words.Expect("{");
            while (words.NextRequired() is { } module && module != "}")
                configuration._modules.Add(new(section, module, words.Where, configuration.ReadOptions(section, words, properties)));
            words.Expect(";");
        }

        return configuration;
    }

    /// <summary>Returns the login modules of a section in file order. The list is empty if the section does not exist.</summary>
    /// <exception cref="ServerConfigurationException">A value in the section is not UTF-8, or cannot be expanded.</exception>
    public IReadOnlyList<JaasLoginModule> Section(string name) => _problems.FindAll(problem => problem.Section == name) is [_, ..] problems
        ? throw new ServerConfigurationException(string.Join('\n', problems.Select(static problem => problem.Message)))
        : _modules.FindAll(module => module.Section == name);

    private Dictionary<string, string> ReadOptions(string section, Tokenizer words, IReadOnlyDictionary<string, string>? properties)
    {
        Dictionary<string, string> options = new(StringComparer.Ordinal);

        // Skip the control flag, such as "required".
        words.NextRequired();
        while (words.NextRequired() is { } key && key != ";")
        {
            words.Expect("=");
            (options[key], string? problem) = JaasValue.Expand(words.NextRequired(), properties);
            if (SettingsFile.IsUnreadable(key))
                _problems.Add((section, $"{words.Where}: the name of an option is not UTF-8. Save the file as UTF-8"));
            else if (problem is not null)
                _problems.Add((section, $"{words.Where}: the value of {key} {problem}"));
        }

        return options;
    }

    private sealed class Tokenizer(string text, string file)
    {
        private const string Punctuation = "{};=";

        private int _at;
        private int _line = 1;

        public string Where => Invariant($"{file}:{_line}");

        public void Expect(string sign)
        {
            if (NextRequired() != sign)
                throw Malformed($"expected '{sign}'");
        }

        public string NextRequired() => Next() ?? throw Malformed("unexpected end of file");

        public string? Next()
        {
            SkipSpace();
            if (_at == text.Length)
                return null;
            if (text[_at] is '"' or '\'')
                return Quoted(text[_at]);
            int start = _at++;
            if (Punctuation.Contains(text[start], StringComparison.Ordinal))
                return text[start.._at];
            while (_at < text.Length && !char.IsWhiteSpace(text[_at]) && text[_at] != '"' && !Punctuation.Contains(text[_at], StringComparison.Ordinal))
                _at++;
            return text[start.._at];
        }

        private string Quoted(char quote)
        {
            var word = new StringBuilder();
            for (_at++; _at < text.Length && text[_at] != '\n'; _at++)
            {
                if (text[_at] == quote)
                {
                    _at++;
                    return word.ToString();
                }

                word.Append(text[_at] == '\\' && _at + 1 < text.Length ? Escaped() : text[_at]);
            }

            throw Malformed("unterminated quoted string");
        }

        /// <summary>
        /// Decodes the escape at the current backslash, and stops on its last character. Java reads the file with <c>StreamTokenizer</c>,
        /// which has no <c>\u</c> escape.
        /// </summary>
        private char Escaped() => text[++_at] switch
        {
            'a' => '\a',
            'b' => '\b',
            'f' => '\f',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\v',
            >= '0' and <= '7' => Octal(),
            var other => other,
        };

        /// <summary>Reads up to three octal digits, as long as the value fits in a byte.</summary>
        private char Octal()
        {
            int end = Math.Min(text.Length, _at + (text[_at] <= '3' ? 3 : 2));
            int value = text[_at] - '0';
            while (_at + 1 < end && text[_at + 1] is >= '0' and <= '7')
            {
                _at++;
                value = (value * 8) + (text[_at] - '0');
            }

            return (char)value;
        }

        private void SkipSpace()
        {
            while (_at < text.Length)
            {
                ReadOnlySpan<char> rest = text.AsSpan(_at);
                if (rest[0] == '#' || rest.StartsWith("//"))
                    Skip(rest.IndexOf('\n'));
                else if (rest.StartsWith("/*"))
                    Skip(rest[2..].IndexOf("*/") is var end && end >= 0 ? end + 4 : throw Malformed("unterminated comment"));
                else if (char.IsWhiteSpace(rest[0]))
                    Skip(1);
                else
                    return;
            }
        }

        /// <summary>Skips characters. A negative count skips to the end.</summary>
        private void Skip(int count)
        {
            int end = count < 0 ? text.Length : _at + count;
            _line += text.AsSpan(_at, end - _at).Count('\n');
            _at = end;
        }

        private ServerConfigurationException Malformed(string what) => new($"{Where}: invalid JAAS file: {what}");
    }
}
