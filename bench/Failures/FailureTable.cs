using Coordination.Bench.Reporting;

namespace Coordination.Bench.Failures;

/// <summary>One kind of failure: its selected rows, their results, and whether they meet the target.</summary>
internal abstract class FailureTable(string name, string[] only, string title, params string[] columns)
{
    public string Name => name;

    public Table Results { get; } = new(title, [.. columns, Table.MetColumn]);

    public bool HasRows { get; private set; }

    /// <summary>Whether a request failed although Coordination promises that none does. A slow request only misses a target.</summary>
    public bool HasFailed { get; private set; }

    public abstract Task MeasureAsync(Deployment coordination, Deployment apache);

    protected bool IsChosen(string row) =>
        only.Length == 0 || only.Any(word => $"{name}/{row}".Contains(word, StringComparison.OrdinalIgnoreCase));

    protected bool IsChosen(Deployment deployment, string row) => IsChosen($"{(deployment.IsApache ? "apache" : "coordination")}/{row}");

    /// <param name="isMet">Null if the row has no target.</param>
    protected void Add(bool? isMet, params string[] cells)
    {
        Results.Add([.. cells, isMet switch { true => "yes", false => "NO", null => "" }]);
        HasRows = true;
    }

    protected void CountFailures(Deployment deployment, int failed) => HasFailed |= !deployment.IsApache && failed > 0;
}
