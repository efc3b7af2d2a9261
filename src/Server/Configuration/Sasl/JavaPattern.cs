using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Coordination.Server.Configuration;

/// <summary>
/// Translates a Java regular expression into a .NET one that matches the same text. The dialects give different meanings to the same
/// syntax, so only known constructs are accepted, and every character class is expanded to explicit ranges.
/// </summary>
internal sealed partial class JavaPattern
{
    private const int TimeoutMilliseconds = 1000;
    private const int MaxLength = 2000;
    private const string IgnoreCase = "(?i)";

    private readonly string _text;
    private readonly bool _ignoresCase;
    private int _at;

    private JavaPattern(string pattern)
    {
        // As Java does, expand \Q...\E quoting first.
        _text = Quotation().Replace(pattern, static found => found.Groups["text"] is { Success: true } quoted
            ? string.Concat(quoted.Value.Select(static character => char.IsAsciiLetter(character) ? $"{character}" : Escape(character)))
            : found.Value);
        _ignoresCase = _text.StartsWith(IgnoreCase, StringComparison.Ordinal);
        _at = _ignoresCase ? IgnoreCase.Length : 0;
    }

    /// <summary>Whether the text has no surrogates or line breaks, which Java and .NET patterns would match differently.</summary>
    public static bool IsPlain(string text) =>
        !text.Any(static character => char.IsSurrogate(character) || character is '\n' or '\r' or '\u0085' or '\u2028' or '\u2029');

    /// <summary>Compiles a pattern.</summary>
    /// <param name="isWhole">Whether it must match the whole text.</param>
    /// <exception cref="FormatException">The pattern is invalid or unsupported.</exception>
    public static Regex Compile(string pattern, bool isWhole)
    {
        // The length limit also bounds the depth of the recursion.
        if (pattern.Length > MaxLength)
            throw new FormatException($"its regular expression is longer than {MaxLength} characters");

        JavaPattern parser = new(pattern);
        string translated = parser.ReadAlternatives();
        if (parser._at < parser._text.Length || !IsPlain(pattern))
            throw parser.Unsupported();
        return Create(isWhole ? $@"\A(?:{translated})\z" : translated);
    }

    /// <summary>Translates the replacement string of Java's <c>replaceAll</c> into .NET syntax.</summary>
    /// <exception cref="FormatException">Java would reject the replacement.</exception>
    public static string Replacement(string text, Regex pattern)
    {
        int groups = pattern.GetGroupNumbers().Length - 1;
        StringBuilder result = new();
        for (int i = 0; i < text.Length; i++)
        {
            if (text[i] != '$')
            {
                if (text[i] == '\\' && ++i == text.Length)
                    throw new FormatException("its replacement ends with a backslash");
                result.Append(text[i], text[i] == '$' ? 2 : 1);
                continue;
            }

            // As in Java, a further digit is part of the group number only if the pattern has that many groups.
            int group = -1;
            for (int number = 0; i + 1 < text.Length && char.IsAsciiDigit(text[i + 1]); i++)
            {
                number = (number * 10) + (text[i + 1] - '0');
                if (number > groups)
                    break;
                group = number;
            }

            if (group < 0)
                throw new FormatException(Invariant($@"its replacement can use only $0 to ${groups}. Write \$ for a dollar sign"));
            result.Append(CultureInfo.InvariantCulture, $"${{{group}}}");
        }

        return result.ToString();
    }

    private static Regex Create(string translated)
    {
        try
        {
            return new Regex(translated, RegexOptions.CultureInvariant, TimeSpan.FromMilliseconds(TimeoutMilliseconds));
        }
        catch (RegexParseException e)
        {
            throw new FormatException($"its regular expression is invalid ({e.Error})", e);
        }
    }

    private static string Escape(char character) => string.Create(CultureInfo.InvariantCulture, $@"\u{(int)character:x4}");

    [GeneratedRegex(@"\\Q(?<text>.*?)(\\E|\z)|\\.", RegexOptions.ExplicitCapture | RegexOptions.Singleline, TimeoutMilliseconds)]
    private static partial Regex Quotation();

    [GeneratedRegex(@"\G([*+?]|\{[0-9]{1,4}(,[0-9]{0,4})?\})\??", RegexOptions.ExplicitCapture, TimeoutMilliseconds)]
    private static partial Regex Quantifier();

    [GeneratedRegex(@"\G([$^]|\\[AZz])", RegexOptions.ExplicitCapture, TimeoutMilliseconds)]
    private static partial Regex Anchor();

    [GeneratedRegex(
        @"\G(\\(x(?<code>[0-9A-Fa-f]{2})|u(?<code>[0-9A-Fa-f]{4})|[^A-Za-z0-9])|[^\\])", RegexOptions.ExplicitCapture, TimeoutMilliseconds)]
    private static partial Regex Literal();

    private string ReadAlternatives()
    {
        StringBuilder result = new();
        while (_at < _text.Length && _text[_at] != ')')
        {
            if (Skip("|"))
                result.Append('|');
            else if (Take(Anchor()) is { } anchor)
                result.Append(anchor.Value);
            else if (Skip("("))
                result.Append(ReadGroup());
            else
                result.Append(ReadAtom()).Append(Take(Quantifier())?.Value);
        }

        return result.ToString();
    }

    private string ReadGroup()
    {
        string opening = Skip("?:") ? "(?:" : Skip("?=") ? "(?=" : Skip("?!") ? "(?!" : "(";
        string content = ReadAlternatives();
        if (!Skip(")"))
            throw Unsupported();

        // Reject groups inside a lookahead, because Java, unlike .NET, can keep their captures after backtracking.
        if (opening is "(?=" or "(?!")
            return content.Contains('(', StringComparison.Ordinal) ? throw Unsupported() : $"{opening}{content})";

        // Reject a repeated group that can match the empty string or contains another group. Java and .NET stop repeating at different
        // points after an empty match, and keep different captures from earlier repetitions.
        string? quantifier = Take(Quantifier())?.Value;
        if (quantifier is [not '?', ..] && (content.Contains('(', StringComparison.Ordinal) || Create(content).IsMatch("")))
            throw new FormatException("a repeated group must not contain another group or match the empty string");
        return $"{opening}{content}){quantifier}";
    }

    private string ReadAtom()
    {
        if (Skip("."))
            return ".";
        if (_text[_at] is '*' or '+' or '?' or '{')
            throw Unsupported();
        if (!Skip("["))
            return $"[{ReadPredefined() ?? Range(ReadLiteral())}]";

        StringBuilder set = new(Skip("^") ? "[^" : "[");
        do
        {
            if (ReadPredefined() is { } predefined)
            {
                set.Append(predefined);
                continue;
            }

            char first = ReadSetMember();
            set.Append(!IsAt("-]") && Skip("-") ? Range(first, ReadSetMember()) : Range(first));
        }
        while (!Skip("]"));
        return set.Append(']').ToString();
    }

    /// <summary>Expands <c>\d</c>, <c>\w</c>, <c>\s</c> and their negations into ranges, because Java's classes are ASCII-only.</summary>
    private string? ReadPredefined() =>
        Skip(@"\d") ? "0-9"
        : Skip(@"\D") ? @"\u0000-/:-\uffff"
        : Skip(@"\w") ? "0-9A-Z_a-z"
        : Skip(@"\W") ? @"\u0000-/:-@\u005b-\u005e`{-\uffff"
        : Skip(@"\s") ? @"\t-\r\u0020"
        : Skip(@"\S") ? @"\u0000-\u0008\u000e-\u001f!-\uffff"
        : Skip(@"\p{L}") ? @"\p{L}"
        : null;

    /// <summary>Reads one character of a character class. Rejects Java's unions and intersections, which .NET lacks.</summary>
    private char ReadSetMember() => IsAt("[") || IsAt("&&") ? throw Unsupported() : ReadLiteral();

    private char ReadLiteral()
    {
        if (Skip(@"\t"))
            return '\t';

        Match literal = Take(Literal()) ?? throw Unsupported();
        return literal.Groups["code"] is { Success: true } code
            ? (char)int.Parse(code.ValueSpan, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)
            : literal.Value[^1];
    }

    private string Range(char only) => Range(only, only);

    /// <summary>Translates a character range. With <c>(?i)</c>, adds the other case only of ASCII letters, as Java does.</summary>
    private string Range(char first, char last)
    {
        StringBuilder range = new($"{Escape(first)}-{Escape(last)}");
        for (char character = first; _ignoresCase && character <= last && character <= 'z'; character++)
        {
            if (char.IsAsciiLetter(character))
                range.Append(Escape((char)(character ^ ' ')));
        }

        return range.ToString();
    }

    private bool IsAt(string expected) => _text.AsSpan(_at).StartsWith(expected, StringComparison.Ordinal);

    private bool Skip(string expected)
    {
        bool isFound = IsAt(expected);
        _at += isFound ? expected.Length : 0;
        return isFound;
    }

    private Match? Take(Regex token)
    {
        Match found = token.Match(_text, _at);
        _at += found.Length;
        return found.Success ? found : null;
    }

    private FormatException Unsupported() => new(
        $"its regular expression is invalid or not supported at {(_at < _text.Length ? $"'{_text[_at..]}'" : "its end")}. "
        + "docs/server/kerberos.md lists the supported syntax");
}
