using System.Globalization;
using Microsoft.VisualBasic.FileIO;

namespace Coordination.Bench.Arrivals;

/// <summary>Stores curves as CSV, with a line for each point.</summary>
internal static class CurveFile
{
    private const string Header = "system,servers,added_fsync_ms,highest_rate,rate,p99_ms";

    public static void Write(string path, IEnumerable<ArrivalCurve> curves)
    {
        IEnumerable<string> lines =
            from curve in curves
            from point in curve.P99ByRate.OrderBy(static point => point.Key)
            select FormattableString.Invariant($"\"{curve.System}\",{curve.Servers},{curve.Delay},{curve.HighestRate},{point.Key},{point.Value:0.00}");
        File.WriteAllLines(path, lines.Prepend(Header));
    }

    public static ArrivalCurve[] Read(string path)
    {
        using var parser = new TextFieldParser(path) { Delimiters = [","] };
        if (parser.ReadLine() != Header)
            throw new InvalidDataException($"The first line of {path} must be {Header}.");

        List<string[]> lines = [];
        while (parser.ReadFields() is { } fields)
            lines.Add(fields);
        return
        [
            .. from line in lines
               group line by (System: line[0], Servers: Integer(line[1]), Delay: Integer(line[2]), HighestRate: Integer(line[3])) into curve
               let points = curve.ToDictionary(static point => Integer(point[4]), static point => double.Parse(point[5], CultureInfo.InvariantCulture))
               select new ArrivalCurve(curve.Key.System, curve.Key.Servers, curve.Key.Delay, curve.Key.HighestRate, points),
        ];
    }

    private static int Integer(string text) => int.Parse(text, CultureInfo.InvariantCulture);
}
