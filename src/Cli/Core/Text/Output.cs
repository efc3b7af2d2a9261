using System.Text;
using Coordination.Protocol;
using Coordination.Server.Diagnostics;
using Microsoft.Extensions.Logging;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace Coordination.Cli;

/// <summary>
/// Writes results to standard output and everything else to standard error. Every method except <see cref="Bytes"/> escapes control
/// characters and ignores markup, so callers can pass znode data unescaped. All methods are thread-safe and write immediately.
/// </summary>
internal sealed class Output(Terminal terminal, bool isJson)
{
    private readonly Lock _gate = new();
    private int _statusWidth;

    public bool IsJson => isJson;

    /// <summary>Writes one line of the result.</summary>
    public void Line(string text = "") => Write(SafeText.Line(text) + Environment.NewLine);

    /// <summary>Writes many lines in few system calls.</summary>
    public void Lines(IEnumerable<string> lines)
    {
        foreach (string[] chunk in lines.Chunk(512))
            Write(string.Join(Environment.NewLine, chunk.Select(SafeText.Line)) + Environment.NewLine);
    }

    /// <summary>Writes a command's result: the object as JSON if the user passed <c>--json</c>, and the text lines otherwise.</summary>
    public void Result(object json, params IEnumerable<string> lines)
    {
        if (isJson)
            Json(json);
        else
            Lines(lines);
    }

    /// <summary>Writes a JSON document with camel-case names. Anonymous types and records work.</summary>
    public void Json(object? value) => Write(Serialize(value, isIndented: true));

    /// <summary>Writes JSON on one line, for a command that streams events.</summary>
    public void JsonLine(object? value) => Write(Serialize(value));

    /// <summary>Writes a znode's value: the exact bytes to a pipe or file, or escaped text with a final line break to a terminal.</summary>
    public void Value(ReadOnlySpan<byte> value)
    {
        if (!terminal.IsOutputTerminal)
        {
            Bytes(value);
        }
        else if (SafeText.AsText(value) is { } text)
        {
            Write(SafeText.Block(text) + (text is "" or [.., '\n'] ? "" : Environment.NewLine));
        }
        else
        {
            Lines(value.ToArray().Chunk(16)
                .Select(static (row, index) => $"{index * 16:x8}  {string.Join(' ', row.Select(b => $"{b:x2}")),-47}  "
                + string.Concat(row.Select(static b => b is >= 32 and < 127 ? (char)b : '.'))));
        }
    }

    /// <summary>
    /// Writes a table without ever wrapping a cell, because users copy names and addresses. A table that is too wide for the terminal loses
    /// its borders, or becomes one block per row. Redirected output always has one line per row.
    /// </summary>
    public void Table(IReadOnlyList<string> headers, IEnumerable<IReadOnlyList<string?>> rows)
    {
        List<string[]> cells = [.. rows.Select(static row => row.Select(static cell => SafeText.Line(cell ?? "")).ToArray())];
        int[] widths =
            [.. headers.Select((header, i) => cells.Select(row => i < row.Length ? row[i] : "").Append(header).Max(static cell => cell.GetCellWidth()))];
        bool isFitted = terminal.IsOutputTerminal && cells.Count <= 1000;
        if (isFitted && widths.Sum() + (3 * widths.Length) + 1 <= terminal.Width)
        {
            var table = new Table { Border = TableBorder.Rounded };
            foreach (string header in headers)
                table.AddColumn(new TableColumn(new Text(header, new Style(decoration: Decoration.Bold))));
            foreach (string[] row in cells)
                table.AddRow(row.Select(static IRenderable (cell) => new Text(cell)));
            Render(table);
            return;
        }

        // With two columns, a block would be no narrower than the row.
        if (isFitted && widths.Length > 2 && widths.Sum() + (2 * (widths.Length - 1)) > terminal.Width)
        {
            Lines(cells.SelectMany(row => Block(headers, row).Prepend("")).Skip(1));
            return;
        }

        cells.Insert(0, [.. headers]);
        Lines(cells.Select(row =>
            string.Join("  ", row.Select((cell, i) => cell + new string(' ', Math.Max(0, Math.Min(60, widths[i]) - cell.GetCellWidth())))).TrimEnd()));
    }

    /// <summary>Renders a Spectre.Console widget. Wrap any text from a znode in <c>new Text(SafeText.Line(text))</c>.</summary>
    public void Render(IRenderable widget)
    {
        using var text = new StringWriter();
        bool styled = terminal.IsOutputTerminal && terminal.Variable("NO_COLOR") is null && terminal.Variable("TERM") is not (null or "dumb");
        IAnsiConsole console = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Ansi = styled ? AnsiSupport.Yes : AnsiSupport.No,
            ColorSystem = styled ? ColorSystemSupport.Standard : ColorSystemSupport.NoColors,
            Interactive = InteractionSupport.No,
            Out = new AnsiConsoleOutput(text),
            Enrichment = new() { UseDefaultEnrichers = false },
        });
        console.Profile.Width = terminal.IsOutputTerminal ? terminal.Width : 4096;
        console.Profile.Capabilities.Unicode = true;
        console.Write(widget);
        Write(text.ToString());
    }

    /// <summary>Writes bytes unchanged. Throws with <see cref="ExitCodes.OutputClosed"/> if the reader has closed the pipe.</summary>
    public void Bytes(ReadOnlySpan<byte> bytes)
    {
        lock (_gate)
        {
            if (terminal.IsOutputClosed)
                throw new CliException(ExitCodes.OutputClosed, "Standard output is closed.");
            if (terminal.IsOutputTerminal)
                Status("");
            terminal.Output.Write(bytes);
            terminal.Output.Flush();
        }
    }

    /// <summary>Writes an informational message to standard error.</summary>
    public void Note(string message) =>
        WriteError(isJson ? Serialize(new { Note = message }) : SafeText.Line(message) + Environment.NewLine);

    public void Warning(string message) =>
        WriteProblem(LogLevel.Warning, isJson ? Serialize(new { Warning = message }) : $"warning: {SafeText.Block(message)}{Environment.NewLine}");

    /// <summary>Writes an error to standard error. Commands usually throw <see cref="CliException"/> instead.</summary>
    public void Error(int exitCode, string message)
    {
        message = PastedContent.Redact(message);
        WriteProblem(
            LogLevel.Error,
            isJson ? Serialize(new { Error = message, ExitCode = exitCode }) : $"error: {SafeText.Block(message)}{Environment.NewLine}");
    }

    /// <summary>Writes a question to standard error, without a line break.</summary>
    public void Prompt(string question) => WriteError(SafeText.Block(question));

    /// <summary>Shows progress until the result is disposed, if standard error is a terminal and the work takes a noticeable time.</summary>
    /// <param name="activity">What is happening, such as <c>Deleting</c>.</param>
    /// <param name="total">The final count, if it is known.</param>
    /// <param name="inBytes">Whether the counts are bytes.</param>
    public ProgressLine Progress(string activity, long? total = null, bool inBytes = false) =>
        new(terminal.IsErrorTerminal ? Status : null, SafeText.Line(activity), inBytes) { Total = total };

    /// <summary>Returns JSON on one line, without a line break.</summary>
    public static string ToJsonLine(object? value) => Serialize(value).TrimEnd('\r', '\n');

    private static IEnumerable<string> Block(IReadOnlyList<string> headers, string[] row)
    {
        int width = headers.Max(static header => header.Length);
        return headers.Zip(row).Where(static cell => cell.Second.Length > 0).Select(cell => $"{cell.First.PadRight(width)}  {cell.Second}");
    }

    private static string Serialize(object? value, bool isIndented = false)
    {
        // The JSON encoder leaves Unicode's bidirectional formatting characters unescaped. Escape them here, as they can reorder text.
        string json = JsonText.Format(value, isIndented);
        if (json.AsSpan().ContainsAnyInRange('\u2028', '\u2069'))
            json = string.Concat(json.Select(static c => c > '\xff' && SafeText.IsUnsafe(c) ? $@"\u{(int)c:x4}" : c.ToString()));
        return json + Environment.NewLine;
    }

    private void Write(string text) => Bytes(Encoding.UTF8.GetBytes(text));

    private void WriteProblem(LogLevel level, string text) => WriteError(terminal.IsProcess ? Journal.ForStandardError(level, text) : text);

    private void WriteError(string text)
    {
        lock (_gate)
        {
            Status("");
            terminal.Error.Write(Encoding.UTF8.GetBytes(text));
            terminal.Error.Flush();
        }
    }

    private void Status(string text)
    {
        lock (_gate)
        {
            if (text.Length == 0 && _statusWidth == 0)
                return;

            // Truncate to the terminal's width, because a wrapped line cannot be erased with a carriage return.
            string line = text[..Math.Min(text.Length, terminal.Width - 1)];
            terminal.Error.Write(Encoding.UTF8.GetBytes($"\r{line.PadRight(_statusWidth)}\r"));
            _statusWidth = line.GetCellWidth();
        }
    }
}
