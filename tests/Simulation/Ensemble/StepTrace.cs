using System.Globalization;
using System.Text;

namespace Coordination.Simulation.Ensemble;

/// <summary>A ring buffer of a run's last steps, for diagnosing a failure. Recording a step takes only a few memory writes.</summary>
internal sealed class StepTrace
{
    public const int Kept = 4096;

    private readonly (long Time, long Server, string What, long First, long Second, string? Detail)[] _steps =
        new (long, long, string, long, long, string?)[Kept];

    private long _count;

    /// <summary>An optional writer that receives every step.</summary>
    public TextWriter? Everything { get; set; }

    public void Add(long time, long server, string what, long first = 0, long second = 0, string? detail = null)
    {
        var step = (time, server, what, first, second, detail);
        _steps[_count++ % Kept] = step;
        Everything?.WriteLine(Text(step));
    }

    public string Dump(int max = Kept)
    {
        StringBuilder text = new();
        for (long i = Math.Max(0, _count - Math.Min(max, Kept)); i < _count; i++)
            text.AppendLine(Text(_steps[i % Kept]));
        return text.ToString();
    }

    private static string Text((long Time, long Server, string What, long First, long Second, string? Detail) step) => string.Create(
        CultureInfo.InvariantCulture,
        $"{step.Time / 1000.0,12:F3} ms  {step.Server,3}  {step.What,-18} {step.First:x} {step.Second:x} {step.Detail}");
}
