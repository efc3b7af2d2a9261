using System.Globalization;
using System.Xml.Linq;
using Coordination.Bench.Reporting;
using Coordination.Bench.Targets;
using OxyPlot;
using OxyPlot.Annotations;
using OxyPlot.Axes;
using OxyPlot.Legends;
using OxyPlot.Series;

namespace Coordination.Bench.Arrivals;

/// <summary>
/// Draws the p99 against the rate, with a row of panels for each number of servers and a column for each disk. The axes are linear and
/// start at zero, so that half the rate looks like half. The background is transparent, and the colors suit light and dark pages.
/// </summary>
internal static class ArrivalChart
{
    private const int PanelWidth = 420;
    private const int PanelHeight = 370;

    /// <summary>Every point that misses the limit is drawn at this height, because most of them have no true p99.</summary>
    private const double OverLimit = 1.07 * ArrivalRun.LimitMilliseconds;

    private static readonly XNamespace Svg = "http://www.w3.org/2000/svg";
    private static readonly OxyColor Ink = OxyColor.Parse("#747c86");
    private static readonly OxyColor Faint = OxyColor.FromAColor(48, Ink);
    private static readonly (string Color, MarkerType Marker)[] OwnStyles = [("#2f81f7", MarkerType.Circle), ("#12a08c", MarkerType.Diamond)];
    private static readonly (string Color, MarkerType Marker)[] PeerStyles = [("#dd6b10", MarkerType.Square), ("#cf56a8", MarkerType.Triangle)];

    public static string ToSvg(IReadOnlyList<ArrivalCurve> curves)
    {
        int[] sizes = [.. curves.Select(static curve => curve.Servers).Distinct().Order()];
        int[] delays = [.. curves.Select(static curve => curve.Delay).Distinct().Order()];
        int width = delays.Length * PanelWidth;
        int height = sizes.Length * PanelHeight;
        var chart = new XElement(
            Svg + "svg", new XAttribute("width", width), new XAttribute("height", height), new XAttribute("viewBox", $"0 0 {width} {height}"),
            new XElement(Svg + "style", "text { font-family: Helvetica, Arial, sans-serif }"));
        foreach (var panel in curves.GroupBy(static curve => (curve.Servers, curve.Delay)))
        {
            double lastRate = curves.Where(curve => curve.Servers == panel.Key.Servers).SelectMany(PointsOf).Max(static point => point.X);
            string servers = panel.Key.Servers == 1 ? "One server" : "Three TLS members";
            PlotModel model = EmptyPanel($"{servers}, {panel.First().Disk}", lastRate);
            AddLines(model, panel.Where(IsOwn), OwnStyles);
            AddLines(model, panel.Where(static curve => !IsOwn(curve)), PeerStyles);
            chart.Add(Export(model, Array.IndexOf(sizes, panel.Key.Servers), Array.IndexOf(delays, panel.Key.Delay)));
        }

        return $"{chart}\n";
    }

    private static bool IsOwn(ArrivalCurve curve) => curve.System.StartsWith(KnownServers.CoordinationName, StringComparison.Ordinal);

    /// <summary>A line ends with the first miss above the highest rate.</summary>
    private static IEnumerable<DataPoint> PointsOf(ArrivalCurve curve)
    {
        foreach ((int rate, double p99) in curve.P99ByRate.OrderBy(static point => point.Key))
        {
            bool holds = p99 < ArrivalRun.LimitMilliseconds;
            yield return new DataPoint(rate, holds ? p99 : OverLimit);
            if (!holds && rate > curve.HighestRate)
                yield break;
        }
    }

    private static PlotModel EmptyPanel(string title, double lastRate)
    {
        var model = new PlotModel
        {
            Title = title,
            TitleFontSize = 15,
            Padding = new OxyThickness(8, 16, 8, 8),
            DefaultFontSize = 13,
            TextColor = Ink,
            PlotAreaBorderColor = Faint,
            PlotMargins = new OxyThickness(50, 0, 16, 40),
            Culture = CultureInfo.InvariantCulture,
        };
        model.Axes.Add(new LinearAxis { Position = AxisPosition.Bottom, Title = "Locks per second", Minimum = 0, Maximum = 1.04 * lastRate });
        model.Axes.Add(new LinearAxis { Title = "p99, ms", Minimum = 0, Maximum = 1.16 * OverLimit, MajorStep = 25 });
        foreach (Axis axis in model.Axes)
        {
            axis.StringFormat = "#,0";
            axis.AxisTitleDistance = 12;
            axis.MinorTickSize = 0;
            axis.TicklineColor = Faint;
            axis.MajorGridlineColor = Faint;
            axis.MajorGridlineStyle = LineStyle.Solid;
        }

        model.Annotations.Add(new RectangleAnnotation
        {
            MinimumY = ArrivalRun.LimitMilliseconds,
            Fill = OxyColor.FromAColor(28, Ink),
            Layer = AnnotationLayer.BelowSeries,
            Text = $"Over {ArrivalRun.LimitMilliseconds} ms, not to scale",
            TextPosition = new DataPoint(lastRate / 2, 1.09 * OverLimit),
            FontSize = 12,
        });
        model.Legends.Add(new Legend
        {
            LegendPosition = LegendPosition.BottomLeft,
            LegendPlacement = LegendPlacement.Outside,
            LegendFontSize = 13,
            LegendLineSpacing = 4,
            LegendPadding = 2,
        });
        return model;
    }

    private static void AddLines(PlotModel model, IEnumerable<ArrivalCurve> curves, (string Color, MarkerType Marker)[] styles)
    {
        foreach ((int index, ArrivalCurve curve) in curves.Index())
        {
            (string color, MarkerType marker) = styles[index % styles.Length];
            model.Series.Add(new LineSeries
            {
                Title = $"{curve.System}: {Table.Rounded(curve.HighestRate)}/s",
                ItemsSource = PointsOf(curve).ToList(),
                Color = OxyColor.Parse(color),
                LineStyle = index < styles.Length ? LineStyle.Solid : LineStyle.Dash,
                MarkerFill = OxyColor.Parse(color),
                MarkerType = marker,
            });
        }
    }

    private static XElement Export(PlotModel model, int row, int column)
    {
        var panel = XElement.Parse(SvgExporter.ExportToString(model, PanelWidth, PanelHeight, isDocument: false));

        // OxyPlot clips the legend to its own estimate of the text's width, and the reader's font may be wider.
        panel.Descendants().Attributes("clip-path").Remove();
        panel.Descendants(Svg + "defs").Remove();
        return new XElement(Svg + "g", new XAttribute("transform", $"translate({column * PanelWidth} {row * PanelHeight})"), panel.Elements());
    }
}
