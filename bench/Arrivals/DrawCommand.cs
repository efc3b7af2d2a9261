using System.CommandLine;
using Coordination.Bench.Targets;

namespace Coordination.Bench.Arrivals;

/// <summary><c>arrivals draw</c>: draws the chart from saved points, without measuring.</summary>
internal static class DrawCommand
{
    private static string PublishedPoints => Path.Combine(KnownServers.RepositoryRoot(), "bench", "results", "arrivals.csv");

    private static string PublishedChart => Path.Combine(KnownServers.RepositoryRoot(), "docs", "images", "arrivals.svg");

    public static Command Create()
    {
        var points = new Option<string>("--points") { Description = "The CSV file to read.", DefaultValueFactory = _ => PublishedPoints };
        var output = new Option<string>("--output") { Description = "The SVG file to write.", DefaultValueFactory = _ => PublishedChart };
        var command = new Command("draw", "Draw the chart from the points that --markdown saved, without measuring.") { points, output };
        command.SetAction(arguments => Draw(arguments.GetValue(points)!, arguments.GetValue(output)!));
        return command;
    }

    /// <summary>Replaces the manual's points and chart. It draws from the file, so that drawing again gives the same chart.</summary>
    public static void Publish(IEnumerable<ArrivalCurve> curves)
    {
        CurveFile.Write(PublishedPoints, curves);
        Draw(PublishedPoints, PublishedChart);
    }

    private static void Draw(string points, string output) => File.WriteAllText(output, ArrivalChart.ToSvg(CurveFile.Read(points)));
}
