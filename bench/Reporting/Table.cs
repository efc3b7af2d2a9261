using System.Globalization;
using System.Text;

namespace Coordination.Bench.Reporting;

/// <summary>Rows of text that can be shown on a console and written into a page.</summary>
internal sealed class Table(string title, params string[] columns)
{
    /// <summary>The column with a row's performance target. Only the console shows it.</summary>
    public const string TargetColumn = "Target";

    /// <summary>The column that says whether the target is met. Only the console shows it.</summary>
    public const string MetColumn = "Met";

    private readonly List<string[]> _rows = [];

    public string Title { get; } = title;

    /// <summary>Further columns that the documentation omits. It states each absolute figure once, and only ratios elsewhere.</summary>
    public string[] ConsoleOnly { get; init; } = [];

    public bool IsEmpty => _rows.Count == 0;

    public void Add(params string[] row) => _rows.Add(row);

    public void Show()
    {
        var table = new Spectre.Console.Table { Title = new Spectre.Console.TableTitle(Spectre.Console.Markup.Escape(Title)) };
        for (int i = 0; i < columns.Length; i++)
        {
            var column = new Spectre.Console.TableColumn(Spectre.Console.Markup.Escape(columns[i])) { NoWrap = true };
            column.Alignment = i == 0 ? Spectre.Console.Justify.Left : Spectre.Console.Justify.Right;
            table.AddColumn(column);
        }

        foreach (string[] row in _rows)
            Spectre.Console.TableExtensions.AddRow(table, [.. row.Select(Spectre.Console.Markup.Escape)]);
        if (Console.IsOutputRedirected)
            Spectre.Console.AnsiConsole.Profile.Width = 240;
        Spectre.Console.AnsiConsole.Write(table);
    }

    /// <summary>Formats the table for the documentation, without the Target and Met columns.</summary>
    public string ToMarkdown()
    {
        int[] shown = [.. Enumerable.Range(0, columns.Length).Where(i => columns[i] is not (TargetColumn or MetColumn) && !ConsoleOnly.Contains(columns[i]))];
        var text = new StringBuilder();
        AppendRow(i => columns[i]);
        AppendRow(i => IsNumeric(i) ? "---:" : "---");
        foreach (string[] row in _rows)
            AppendRow(i => row[i]);
        return text.ToString();

        void AppendRow(Func<int, string> cell) => text.Append("| ").AppendJoin(" | ", shown.Select(cell)).Append(" |\n");
    }

    private bool IsNumeric(int column) =>
        _rows.All(row => row[column].All(static c => char.IsAsciiDigit(c) || c is ',' or '.' or 'x' or '%'));

    public static string Number(double value) => value switch
    {
        >= 100 => value.ToString("#,0", CultureInfo.InvariantCulture),
        >= 10 => value.ToString("0.0", CultureInfo.InvariantCulture),
        _ => value.ToString("0.00", CultureInfo.InvariantCulture),
    };

    /// <summary>Formats a measurement with two significant digits, because further digits are noise.</summary>
    public static string Rounded(double value)
    {
        double rounded = double.Parse(value.ToString("E1", CultureInfo.InvariantCulture), CultureInfo.InvariantCulture);
        string format = rounded switch { 0 or >= 10 => "#,0", >= 1 => "0.0", >= 0.1 => "0.00", _ => "0.00#" };
        return rounded.ToString(format, CultureInfo.InvariantCulture);
    }

    public static string Percent(double share) => share.ToString("0%", CultureInfo.InvariantCulture);

    public static string Ratio(double value) => double.IsNaN(value) ? "" : Rounded(value) + "x";
}
