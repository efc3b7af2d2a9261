using System.Globalization;
using System.Text;
using Spectre.Console;

namespace Coordination.Cli.Shell;

/// <summary>
/// Edits one line with readline's common keys. It draws on standard error with carriage returns only, and scrolls a long line sideways, so
/// it needs no escape sequences and never asks the terminal for the cursor position.
/// </summary>
internal sealed class LineEditor(Terminal terminal, IReadOnlyList<string> history, Func<string, CancellationToken, Task<Completion>> complete)
{
    private const int MaxChoices = 200;

    private string _before = "";
    private string _after = "";
    private string _draft = "";
    private int _recalled;
    private int _drawnWidth;

    /// <summary>Returns the line, an empty line after Ctrl+C, or null after Ctrl+D.</summary>
    public async Task<string?> ReadAsync(string prompt, CancellationToken cancellationToken)
    {
        (_before, _after, _recalled) = ("", "", history.Count);
        while (true)
        {
            if (!terminal.IsKeyAvailable)
                Draw(prompt);

            ConsoleKeyInfo key = await terminal.ReadKeyAsync(cancellationToken);
            string line = _before + _after;
            switch (key.KeyChar)
            {
                case '\r' or '\n':
                    Finish(prompt + line);
                    return line;
                case '\u0003':
                    Finish(prompt + line + "^C");
                    return "";
                case '\u0004' when line.Length == 0:
                    Finish(prompt);
                    return null;
                case '\t':
                    Completion completion = await complete(_before, cancellationToken);
                    _before = completion.Text;
                    ShowChoices(prompt + line, completion.Choices);
                    break;
                default:
                    Edit(key);
                    break;
            }
        }
    }

    private static int LastCharacter(string text) => StringInfo.ParseCombiningCharacters(text) is [.., var start] ? text.Length - start : 0;

    private static int FirstCharacter(string text) => StringInfo.GetNextTextElementLength(text);

    private static int LastWord(string text) => text.Length - (text.TrimEnd(' ', '/').LastIndexOfAny([' ', '/']) + 1);

    private static int FirstWord(string text) =>
        text.TrimStart(' ', '/') is var rest && rest.IndexOfAny([' ', '/']) is >= 0 and var end
            ? text.Length - rest.Length + end
            : text.Length;

    // Truncates the text to a number of columns, keeping either its end or its start.
    private static string Fit(string text, int columns, bool keepEnd)
    {
        int length = Math.Min(text.Length, Math.Max(0, columns));
        while (Part().GetCellWidth() > Math.Max(0, columns)
            || (length > 0 && (keepEnd ? char.IsLowSurrogate(Part()[0]) : char.IsHighSurrogate(Part()[^1]))))
            length--;
        return Part();

        string Part() => keepEnd ? text[^length..] : text[..length];
    }

    private void Edit(ConsoleKeyInfo key)
    {
        bool byWord = (key.Modifiers & (ConsoleModifiers.Control | ConsoleModifiers.Alt)) != ConsoleModifiers.None;
        switch (key.Key, key.KeyChar)
        {
            case (ConsoleKey.LeftArrow, _) or (_, '\u0002'):
                Move(-(byWord && key.Key == ConsoleKey.LeftArrow ? LastWord(_before) : LastCharacter(_before)));
                break;
            case (ConsoleKey.RightArrow, _) or (_, '\u0006'):
                Move(byWord && key.Key == ConsoleKey.RightArrow ? FirstWord(_after) : FirstCharacter(_after));
                break;
            case (ConsoleKey.Home, _) or (_, '\u0001'):
                Move(-_before.Length);
                break;
            case (ConsoleKey.End, _) or (_, '\u0005'):
                Move(_after.Length);
                break;
            case (ConsoleKey.UpArrow, _) or (_, '\u0010'):
                Recall(_recalled - 1);
                break;
            case (ConsoleKey.DownArrow, _) or (_, '\u000e'):
                Recall(_recalled + 1);
                break;
            case (ConsoleKey.Delete, _) or (_, '\u0004'):
                _after = _after[FirstCharacter(_after)..];
                break;
            case (_, '\b' or '\u007f'):
                _before = _before[..^LastCharacter(_before)];
                break;
            case (_, '\u0017'):
                _before = _before[..^LastWord(_before)];
                break;
            case (_, '\u0015'):
                _before = "";
                break;
            case (_, '\u000b'):
                _after = "";
                break;
            case var (_, c) when !char.IsControl(c):
                _before += c;
                break;
        }
    }

    private void Move(int distance)
    {
        (string line, int cursor) = (_before + _after, _before.Length + distance);
        (_before, _after) = (line[..cursor], line[cursor..]);
    }

    private void Recall(int index)
    {
        if (index < 0 || index > history.Count)
            return;
        if (_recalled == history.Count)
            _draft = _before + _after;
        (_before, _after, _recalled) = (index == history.Count ? _draft : history[index], "", index);
    }

    private void ShowChoices(string line, IReadOnlyList<string> choices)
    {
        if (choices.Count == 0)
            return;

        Finish(line);
        string[] shown = [.. choices.Take(MaxChoices).Select(SafeText.Line)];
        int width = shown.Max(static choice => choice.GetCellWidth()) + 2;
        foreach (string[] row in shown.Chunk(Math.Max(1, terminal.Width / width)))
            Finish(string.Concat(row.Select(choice => choice + new string(' ', width - choice.GetCellWidth()))).TrimEnd());
        if (choices.Count > MaxChoices)
            Finish(Invariant($"... and {choices.Count - MaxChoices:N0} more"));
    }

    private void Draw(string prompt)
    {
        int columns = terminal.Width - 1;
        string after = SafeText.Line(_after);
        string left = Fit(SafeText.Line(prompt + _before), columns - Math.Min(after.Length, columns / 4), keepEnd: true);
        string visible = left + Fit(after, columns - left.GetCellWidth(), keepEnd: false);
        int width = visible.GetCellWidth();
        Write($"\r{visible}{new string(' ', Math.Max(0, Math.Min(_drawnWidth, columns) - width))}\r{left}");
        _drawnWidth = width;
    }

    private void Finish(string line)
    {
        Write($"\r{new string(' ', Math.Min(_drawnWidth, terminal.Width - 1))}\r{SafeText.Line(line)}{Environment.NewLine}");
        _drawnWidth = 0;
    }

    private void Write(string text)
    {
        terminal.Error.Write(Encoding.UTF8.GetBytes(text));
        terminal.Error.Flush();
    }
}
